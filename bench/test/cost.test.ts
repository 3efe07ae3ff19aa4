/** Fails if a call costs more than it did. `npm run bench -- cost` shows the counts. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { COUNTED, type Counts, countCalls } from "../cost/count-calls.ts";

/** In the order of `COUNTED`. If you raise a count, say in the commit what it pays for. */
const EXPECTED: Readonly<Record<string, readonly number[]>> = {
  "gRPC put, 1 caller": [82_000, 2101, 39.44, 6.09, 18.17, 0.03, 1],
  "gRPC put, 64 callers": [29_500, 1094, 17.23, 0.19, 0.45, 0.09, 1],
  "gRPC range, 1 caller": [61_900, 1193, 16.03, 5, 12, 0, 0],
  "gRPC range, 64 callers": [20_700, 564, 16.03, 0.08, 0.19, 0, 0],
  "do on a follower": [129_700, 2850, 52.48, 9.74, 37.06, 0, 1],
  "put on a follower": [114_900, 2758, 48.36, 10.1, 29.8, 0, 1],
  "get on a follower": [28_600, 394, 19, 2.16, 4.46, 0, 0],
  "lock on a follower": [275_700, 6776, 133.48, 22.06, 55.6, 0, 2],
  "once on a follower": [321_500, 9613, 147.48, 23.02, 55.6, 0, 2],
};

/**
 * By what share a count may exceed its figure. Bytes differ by 1 % between Node 20 and 22, and the
 * other counts don't differ. One more promise, timer or system call per call exceeds its margin.
 */
const MARGINS: Counts = {
  bytes: 0.05,
  functionCalls: 0.02,
  promises: 0.01,
  timers: 0.01,
  systemCalls: 0.01,
  poolJobs: 0.01,
  entries: 0,
};
/** A count that falls by this share needs a new figure, or the benchmark has missed something. */
const FALL_MAX = 0.2;
/** A round may have one batch more or less for the follower that the quorum doesn't need. */
const ROUNDING = 0.02;
/** Time passes between the calls of a follower, and their rounds vary by a few system calls. */
const PAUSED_ROUNDING = 0.25;

test("calls cost no more than they did", async () => {
  const costs = await countCalls();
  assert.deepEqual(Object.keys(costs), Object.keys(EXPECTED));
  const changes = Object.entries(costs).flatMap(([call, { counts }]) =>
    COUNTED.flatMap((name, column) => {
      const expected = EXPECTED[call]?.[column] ?? Number.NaN;
      const varies = name === "systemCalls" && call.endsWith("follower");
      const isAsExpected =
        counts[name] <= expected * (1 + MARGINS[name]) + (varies ? PAUSED_ROUNDING : ROUNDING) &&
        counts[name] >= expected * (1 - FALL_MAX) - ROUNDING;
      return isAsExpected ? [] : `${call}: ${counts[name].toFixed(2)} ${name}, not ${expected}`;
    }),
  );
  const advice = "To find the cause, compare PROFILE=1 npm run bench -- cost with an older commit";
  assert.equal(changes.length, 0, [...changes, advice].join("\n"));
});
