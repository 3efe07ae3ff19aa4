/** The scan for the zeros at the end of a segment, which reads 16 bytes at a time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { endOfData } from "../src/store/wal/frame.ts";

test("endOfData: finds the last byte that isn't zero at every place, and stops at `from`", () => {
  for (let length = 0; length <= 50; length++) {
    // An unaligned view, between bytes that must not be read.
    const bytes = new Uint8Array(length + 6).fill(1).subarray(3, 3 + length);
    for (let end = 0; end <= length; end++) {
      bytes.fill(0).fill(0x80, Math.max(0, end - 1), end);
      const starts = Array.from({ length: length + 1 }, (_, from) => from);
      const found = starts.map((from) => endOfData(bytes, from));
      const expected = starts.map((from) => Math.max(from, end));
      assert.equal(`${found}`, `${expected}`, `data up to ${end} of ${length}`);
    }
  }
});
