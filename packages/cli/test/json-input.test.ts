/** The encodings and the mistakes of an input for `holdfast do` and `ask`. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeInput, parseInput } from "../src/program/json-input.ts";

const TEXT = '{\r\n"name":"Café 😀 \ufffd"}\r\n';

test("an input may be UTF-8 or UTF-16, with or without a byte order mark", () => {
  for (const text of [TEXT, `\ufeff${TEXT}`]) {
    const wide = (): Buffer => Buffer.from(text, "utf16le");
    for (const bytes of [Buffer.from(text), wide(), wide().swap16()]) {
      assert.equal(decodeInput(bytes), TEXT);
    }
  }
});

test("an input in another encoding, or with half a letter, is refused", () => {
  assert.throws(() => decodeInput(Buffer.from(TEXT, "latin1")), /UTF-8 .* line 2, column 12:/);
  assert.throws(() => decodeInput(Buffer.from('"\ud83d"', "utf16le")), /line 1, column 2:/);
});

test("the error for wrong JSON has the line and the column, and not the whole input", () => {
  for (const [json, place] of [
    ["bob", "line 1, column 1:"],
    ['{\r\n "a": 1,\r\n}', "line 3, column 1:"],
    ['{"a": true,\n "b": None}', "line 2, column 7:"],
    ["{}\n{}", "line 2, column 1:"],
    ["[1,\n", "line 1, column 4:"],
    ["[x at position 9", "line 1, column 2:"],
    [`[\n${'"item",\n'.repeat(1000)}]`, "line 1002, column 1:"],
    ["\n", "empty"],
  ] as const) {
    assert.throws(() => parseInput(json), new RegExp(`^.{0,100}${place}.{0,100}$`));
  }
  assert.throws(() => parseInput('{"a":\n [1,]}'), /^[^;]*$/);
});
