/** How long the entries of a leader take by stage, and the histogram that counts that. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { write } from "@holdfast/testkit";
import { CommitStages, type Committed } from "../src/observing/commit-stages.ts";
import { Histogram } from "../src/observing/histogram.ts";

function entries(first: number, last: number): ReturnType<typeof write> {
  const list = Array.from({ length: last - first + 1 }, (_, nth) => ({
    index: first + nth,
    term: 1,
    time: 0,
    kind: "command" as const,
    data: new Uint8Array(0),
  }));
  return write({ entries: list });
}

/** The number of entries and the sum of their times, by stage. */
function summary({ times }: CommitStages): Record<string, readonly [number, number]> {
  return Object.fromEntries(
    Object.entries(times).map(([stage, one]) => [
      stage,
      [one.cumulative().at(-1)?.[1] ?? 0, one.sumMs],
    ]),
  );
}

test("a leader's entries are timed to its disk, to a majority, and until they are applied", () => {
  let now = 0;
  const seen: Committed[] = [];
  const stages = new CommitStages(
    () => now,
    (one) => seen.push(one),
  );
  // Entries of another leader don't count.
  stages.writing(entries(1, 5));
  stages.observe({ kind: "committed", index: 5 });
  stages.observe({ kind: "became-leader", term: 1, lastIndex: 5 });
  const first = entries(6, 8);
  stages.writing(first);
  now = 3;
  stages.writing(entries(9, 9));
  stages.observe({ kind: "committed", index: 8 });
  now = 4;
  for (const index of [6, 7, 8]) stages.applied({ index });
  now = 10;
  stages.durable(first);

  assert.deepEqual(summary(stages), { disk: [3, 30], majority: [3, 9], apply: [3, 3] });
  assert.deepEqual(seen, [{ index: 8, entries: 3, ms: 3 }]);

  stages.observe({ kind: "stepped-down", term: 1, why: "higher-term" });
  stages.observe({ kind: "committed", index: 9 });
  assert.deepEqual(seen.length, 1, "entry 9 may have been replaced");
});

test("each duration is in the first bucket whose bound is not below it", () => {
  for (let ms = 0; ms < 40_000; ms = ms * 1.07 + 0.001) {
    const histogram = new Histogram();
    histogram.record(ms, 2);
    const [bound = 0] = histogram.cumulative().find(([, count]) => count === 2) ?? [];
    assert.ok(ms <= bound, `${ms} ms in ${bound}`);
    assert.ok(bound <= 0.0625 || bound === Number.POSITIVE_INFINITY || ms > bound / 2, `${ms} ms`);
    assert.equal(histogram.sumMs, 2 * ms);
  }
});
