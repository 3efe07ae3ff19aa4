/** The encodings and the mistakes of an input for `holdfast do` and `ask`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeInput, parseInput } from "../src/program/json-input.ts";

const TEXT = '{\r\n"name":"Café 😀 \ufffd"}\r\n';

test("an input is UTF-8, with or without a byte order mark", () => {
  for (const text of [TEXT, `\ufeff${TEXT}`]) assert.equal(decodeInput(Buffer.from(text)), TEXT);
});

test("an input in another encoding is refused", () => {
  const others = [
    Buffer.from("Café", "latin1"),
    Buffer.from("\ufeff7", "utf16le"),
    Buffer.from("7", "utf16le"),
  ];
  for (const bytes of others) {
    assert.throws(() => decodeInput(bytes), /standard input: it is not text in UTF-8: save it/);
  }
});

test("the error for wrong JSON has its cause on one line, and not the whole input", () => {
  for (const json of ["bob", '{\r\n "a": 1,\r\n}', "[1,\n", `[\n${'"item",\n'.repeat(1000)}]`]) {
    assert.throws(() => parseInput(json), /^.{0,30}must be JSON, like .{20,30}: .{10,150}$/);
  }
  assert.throws(() => parseInput("\n"), /but it is empty$/);
});
