/** Commits per second, and how long they took. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { CommitTimes } from "../src/inspect/commit-times.ts";

test("commits are counted by second and by time since the append", () => {
  let second = 100;
  const times = new CommitTimes(() => second);
  times.observe({ kind: "became-leader", term: 1, lastIndex: 0 });
  times.add({ entries: 3, ms: 10 });
  times.add({ entries: 1, ms: 8 });
  assert.deepEqual(times.seconds(), []);
  second = 101;
  times.add({ entries: 1, ms: 1000 });
  assert.deepEqual(times.seconds(), [
    {
      second: 100,
      count: 4,
      timesMs: [
        [8.67, 1],
        [10.8, 3],
      ],
    },
  ]);
  second = 103;
  assert.deepEqual(times.seconds().slice(1), [
    { second: 101, count: 1, timesMs: [[1180, 1]] },
    { second: 102, count: 0, timesMs: [] },
  ]);
  second = 163;
  assert.deepEqual(
    times.seconds().map((one) => one.second),
    [158, 159, 160, 161, 162],
  );
});

test("a median read off the buckets is right to 12 %", () => {
  for (let ms = 0.2; ms < 800; ms *= 1.03) {
    let second = 100;
    const times = new CommitTimes(() => second);
    times.add({ entries: 1, ms });
    second++;
    const bound = times.seconds().at(-1)?.timesMs[0]?.[0] ?? 0;
    const middle = bound / Math.sqrt(1.25);
    assert.ok(Math.abs(middle / ms - 1) < 0.125, `${middle} for ${ms}`);
  }
});

test("a node that no longer leads shows what it committed as the leader, for 5 seconds", () => {
  let second = 100;
  const times = new CommitTimes(() => second);
  times.observe({ kind: "became-leader", term: 1, lastIndex: 0 });
  times.add({ entries: 3, ms: 1 });
  times.observe({ kind: "stepped-down", term: 1, why: "higher-term" });
  second = 102;
  assert.deepEqual(times.seconds(), [{ second: 100, count: 3, timesMs: [[1.16, 3]] }]);
  second = 107;
  assert.deepEqual(times.seconds(), []);
});
