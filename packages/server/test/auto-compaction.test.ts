/** Automatic compaction keeps what its setting promises, and drops the rest. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type AutoCompaction, startAutoCompaction } from "../src/etcd/auto-compaction.ts";

const MINUTE_MS = 60_000;

/** The revision is the minute. Returns each compaction as `[minute, revision]`. */
function compactions(t: TestContext, setting: AutoCompaction, minutes: number): number[][] {
  const local = { revision: 0, compactedRevision: 0 };
  const done: number[][] = [];
  const compactAsLeader = async (revision: number): Promise<void> => {
    done.push([local.revision, revision]);
  };
  t.mock.timers.enable({ apis: ["setInterval"] });
  const stop = startAutoCompaction({ local, compactAsLeader }, setting);
  while (++local.revision <= minutes) t.mock.timers.tick(MINUTE_MS);
  stop();
  t.mock.timers.reset();
  return done;
}

test("each period, or each hour, it compacts to the revision of a period ago", (t) => {
  const every = (minutes: number) =>
    ({ mode: "periodic", retention: minutes * MINUTE_MS }) as const;
  assert.deepEqual(compactions(t, every(10), 35), [
    [20, 10],
    [30, 20],
  ]);
  assert.deepEqual(compactions(t, every(180), 310), [
    [240, 60],
    [300, 120],
  ]);
});

test("every five minutes, it compacts all but a number of revisions", (t) => {
  assert.deepEqual(compactions(t, { mode: "revision", retention: 7 }, 16), [
    [10, 3],
    [15, 8],
  ]);
});
