/** The index of watches against a look at each of them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type TextRange, textRange, WatchIndex } from "../src/watch/watch-index.ts";

const KEY = fc.string({
  unit: fc.constantFrom("\0", "a", "b", "\xff"),
  minLength: 1,
  maxLength: 4,
});
const RANGE = fc.oneof(
  fc.record({ start: KEY, end: fc.constant(undefined) }),
  fc.record({ start: KEY, end: fc.option(KEY, { nil: undefined }) }),
);

/** Enough watches to be sorted several times. */
const ACTS = fc.array(
  fc.record({ range: RANGE, isSingle: fc.boolean(), removes: fc.nat(400), look: KEY }),
  { minLength: 100, maxLength: 400, size: "max" },
);

test("WatchIndex: it finds the watches that a look at all of them finds", () => {
  fc.assert(
    fc.property(ACTS, (acts) => {
      const index = new WatchIndex<number>();
      const open = new Map<number, TextRange & { readonly isSingle: boolean }>();
      for (const [id, { range, isSingle, removes, look }] of acts.entries()) {
        const { start, end } = textRange(range.start, range.end);
        open.set(id, { start, end: isSingle ? `${start}\0` : end, isSingle });
        if (isSingle) index.addKey(start, id);
        else index.addRange({ start, end }, id);
        const removed = open.get(removes);
        if (removed?.isSingle === true) index.removeKey(removed.start, removes);
        else if (removed !== undefined) index.removeRange(removes);
        open.delete(removes);
        const found: number[] = [];
        index.visit(look, (watch) => found.push(watch));
        const expected = [...open].filter(([, one]) => one.start <= look && look < one.end);
        assert.deepEqual(
          found.sort((a, b) => a - b),
          expected.map(([watch]) => watch),
        );
      }
    }),
    { numRuns: 50, seed: 1 },
  );
});
