/** Copies that share blocks keep their bytes, and hold little more memory than they need. */

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { sharedCopier } from "../src/store/shared-copier.ts";

test("shared copies keep their bytes, and large values between keys waste no blocks", () => {
  const lengths = fc.array(fc.oneof(fc.nat(60), fc.nat(5000), fc.nat(70_000)), { size: "medium" });
  fc.assert(
    fc.property(lengths, (all) => {
      const copy = sharedCopier();
      const source = new Uint8Array(70_000);
      const copies = all.map((length, nth) => copy(source.subarray(0, length).fill(nth)));
      for (const [nth, length] of all.entries()) {
        assert.deepEqual(copies[nth], new Uint8Array(length).fill(nth));
      }
      const buffers = [...new Set(copies.map(({ buffer }) => buffer))];
      const held = buffers.reduce((sum, { byteLength }) => sum + byteLength, 0);
      assert(held <= (all.reduce((sum, length) => sum + length, 0) * 4) / 3 + 16_384);
    }),
    { numRuns: 30, seed: 1 },
  );
});

test("a known number of short copies gets a small block", () => {
  const copy = sharedCopier(2);
  const [first, second] = [copy(new Uint8Array(100)), copy(new Uint8Array(100))];
  assert.equal(first.buffer, second.buffer);
  assert.equal(first.buffer.byteLength, 200);
});
