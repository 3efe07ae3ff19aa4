/** Random choices stay in their range and have the right frequencies. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "@holdfast/virtual";
import fc from "fast-check";
import { Dice } from "../src/plan/dice.ts";

test("spread stays in its range and makes each doubling equally likely", () => {
  const dice = new Dice(new Random("spread"));
  const octaves = new Array<number>(4).fill(0);
  for (let i = 0; i < 4000; i++) {
    const value = dice.spread(1, 16);
    assert.ok(value >= 1 && value <= 16);
    const octave = Math.floor(Math.log2(Math.min(value, 15.99)));
    octaves[octave] = (octaves[octave] ?? 0) + 1;
  }
  // 1000 each with standard deviation 27; allow five of them.
  assert.ok(Math.min(...octaves) > 865 && Math.max(...octaves) < 1135, octaves.join(" "));
});

test("draws stay in their range, also if it is empty or narrow", () => {
  fc.assert(
    fc.property(
      fc.nat(),
      fc.integer({ min: 1, max: 1000 }),
      fc.nat({ max: 100_000 }),
      (seed, low, more) => {
        const dice = new Dice(new Random(seed));
        const high = low + more;
        const whole = dice.between(low, high);
        assert.ok(Number.isInteger(whole) && whole >= low && whole <= high);
        const ms = dice.spreadMs(low, high);
        assert.ok(ms >= low && ms <= high);
        assert.equal(dice.spread(high, low), high);
      },
    ),
    { seed: 1 },
  );
});

test("weighted choices are as frequent as their weights, and never those with weight 0", () => {
  const dice = new Dice(new Random("weights"));
  const counts = { often: 0, seldom: 0, never: 0 };
  for (let i = 0; i < 4000; i++) {
    counts[
      dice.weighted([
        [0, "never"],
        [3, "often"],
        [1, "seldom"],
      ] as const)
    ]++;
  }
  assert.equal(counts.never, 0);
  assert.ok(counts.seldom > 860 && counts.seldom < 1140, String(counts.seldom));
});

test("some and shuffled take each element once", () => {
  fc.assert(
    fc.property(fc.nat(), fc.uniqueArray(fc.nat()), fc.nat({ max: 12 }), (seed, list, count) => {
      const dice = new Dice(new Random(seed));
      const byPlace = (a: number, b: number): number => list.indexOf(a) - list.indexOf(b);
      assert.deepEqual(dice.shuffled(list).sort(byPlace), list);
      const some = dice.some(list, count);
      assert.equal(some.length, Math.min(count, list.length));
      assert.deepEqual([...new Set(some)].sort(byPlace), some);
    }),
    { seed: 1 },
  );
});
