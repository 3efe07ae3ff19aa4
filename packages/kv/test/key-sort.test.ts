/** The sort that orders the keys of packs agrees with a comparison of their bytes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { sortKeyNumbers } from "../src/storage/key-sort.ts";

function placeOf(key: Uint8Array) {
  const { buffer } = Uint8Array.of(9, ...key, 9);
  return { buffer, view: new DataView(buffer), start: 1, keyLength: key.length, valueLength: 1 };
}

test("keys with long common prefixes, zeros and 255 are sorted by their bytes", () => {
  const part = fc.constantFrom("\0", "\0\0\0", "\xff", "a", "/registry/");
  const text = fc.array(part, { minLength: 1, maxLength: 6 }).map((parts) => parts.join(""));
  fc.assert(
    fc.property(fc.uniqueArray(text, { maxLength: 80, size: "max" }), (texts) => {
      const keys = texts.map((one) => Buffer.from(one, "latin1"));
      const sorting = sortKeyNumbers(keys.length, (nth) => placeOf(keys[nth] as Buffer));
      let step = sorting.next();
      while (step.done !== true) step = sorting.next();
      const sorted = Array.from(step.value, (nth) => keys[nth]);
      assert.deepEqual(sorted, keys.toSorted(Buffer.compare));
    }),
    { numRuns: 100, seed: 1 },
  );
});
