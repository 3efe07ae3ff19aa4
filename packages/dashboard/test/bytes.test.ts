/** Keys and values are shown without changing any byte. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  editableText,
  fromBase64,
  hexDump,
  keyLabel,
  prefixEnd,
  toBase64,
  toBytes,
  valueLabel,
  visible,
} from "../src/bytes.ts";

const bytes = (...values: readonly number[]): Uint8Array => Uint8Array.from(values);

test("base64 gives back all bytes", () => {
  const all = Uint8Array.from({ length: 256 }, (_, k) => k);
  assert.deepEqual(fromBase64(toBase64(all)), all);
});

test("text is editable only if a text field gives back the same bytes", () => {
  for (const text of ["", "on", "a\tb\nc", "Grüße 🙂", "\uFEFFwith a mark"]) {
    const shown = editableText(toBytes(text));
    assert.equal(shown, text);
    assert.deepEqual(toBytes(shown ?? ""), toBytes(text));
  }
  assert.equal(editableText(toBytes("a\r\nb")), undefined);
  assert.equal(editableText(bytes(0x61, 0)), undefined);
  assert.equal(editableText(bytes(0xff, 0xfe)), undefined);
});

test("other bytes are shown as numbers and characters", () => {
  assert.equal(hexDump(toBytes("hi\r\n")), "68 69 0d 0a              hi··");
  assert.equal(keyLabel(bytes(0x61, 0, 0xff)), "a\\x00\\xff");
  assert.equal(hexDump(new Uint8Array(5000)).split("\n").at(-1), "…");
});

test("the range of a prefix ends before the next prefix", () => {
  assert.deepEqual(prefixEnd(toBytes("ab")), toBytes("ac"));
  assert.deepEqual(prefixEnd(bytes(0x61, 0xff)), bytes(0x62));
  assert.deepEqual(prefixEnd(bytes(0xff)), bytes(0));
  assert.deepEqual(prefixEnd(bytes()), bytes(0));
});

test("the start of a value is text even if it ends within a character", () => {
  const value = toBytes("Grüße");
  assert.equal(valueLabel(value, value.length), "Grüße");
  assert.equal(valueLabel(value.subarray(0, 3), value.length), "Gr…");
  assert.equal(valueLabel(value.subarray(0, 3), 3), "Gr\\xc3");
  assert.equal(valueLabel(bytes(0x61, 0), 9), "a\\x00…");
});

test("controls can't reorder or hide text, and other text stays", () => {
  assert.equal(visible("a\u202eb\u2066\x9b\u2028"), String.raw`a\u{202e}b\u{2066}\u{9b}\u{2028}`);
  assert.equal(visible("שלום\n\t👩‍💻"), "שלום\n\t👩‍💻");
});
