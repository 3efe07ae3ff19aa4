/** Which patterns of pauses make a process slow. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { LoopDelay } from "../src/health/loop-delay.ts";

/** The times within two minutes at which the process counts as slow. A pause is [start, length]. */
function slowTimes(timerMs: number, pauses: readonly (readonly [number, number])[]): number[] {
  const loop = new LoopDelay();
  const times: number[] = [];
  for (let now = 0; now < 120_000; ) {
    const dueAt = now + loop.vary(timerMs);
    const [from = dueAt, ms = 0] = pauses.find(([at, ms]) => at <= dueAt && dueAt < at + ms) ?? [];
    now = from + ms;
    loop.note(now - dueAt, dueAt, now);
    if (loop.slowSince !== undefined) times.push(now);
  }
  return times;
}

const forAMinute = (ms: number, everyMs: number) =>
  Array.from({ length: 60_000 / everyMs }, (_, nth) => [nth * everyMs, ms] as const);

// A member with priorities looks ten times as often as one without.
for (const timerMs of [500, 50]) {
  test(`frequent pauses make a process slow until they end, with a timer of ${timerMs} ms`, () => {
    for (const [ms, everyMs] of [
      [700, 2000],
      [300, 1000],
      [400, 2000],
      [900, 4000],
    ] as const) {
      const times = slowTimes(timerMs, forAMinute(ms, everyMs));
      const [first = 0, last = 0] = [times[0], times.at(-1)];
      assert.ok(first < 14_000 && last > 58_000 && last < 70_000, `${ms}: ${first} to ${last}`);
    }
  });

  test(`single, rare or short pauses don't, with a timer of ${timerMs} ms`, () => {
    for (const pauses of [
      [[5000, 900]],
      [[5000, 60_000]],
      [
        [5000, 900],
        [7000, 900],
      ],
      [
        [5000, 20_000],
        [25_300, 300],
        [26_000, 300],
      ],
      forAMinute(700, 15_000),
      forAMinute(120, 2000),
    ] as const)
      assert.deepEqual(slowTimes(timerMs, pauses), [], `${pauses}`);
  });
}
