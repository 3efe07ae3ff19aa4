/** Automatic compaction keeps what its setting promises, and drops the rest. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { NotDone, Unknown } from "@holdfast/cluster";
import { type AutoCompaction, startAutoCompaction } from "../src/etcd/auto-compaction.ts";

const MINUTE_MS = 60_000;

/** The revision is the minute. Returns each compaction as `[minute, revision]`. */
function compactions(t: TestContext, setting: AutoCompaction, minutes: number): number[][] {
  const local = { revision: 0, compactedRevision: 0 };
  const done: number[][] = [];
  const compactAsLeader = async (revision: number): Promise<boolean> => {
    done.push([local.revision, revision]);
    return true;
  };
  t.mock.timers.enable({ apis: ["setInterval"] });
  const stop = startAutoCompaction({ local, compactAsLeader }, setting, assert.fail);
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

test("each cause of failure is logged once, and again after a success", async (t) => {
  const local = { revision: 9, compactedRevision: 0 };
  const lines: string[] = [];
  let outcome: Error | boolean = false;
  const compactAsLeader = (): Promise<boolean> =>
    outcome instanceof Error ? Promise.reject(outcome) : Promise.resolve(outcome);
  t.mock.timers.enable({ apis: ["setInterval"] });
  const setting = { mode: "revision", retention: 1 } as const;
  const stop = startAutoCompaction({ local, compactAsLeader }, setting, (line) => lines.push(line));
  for (outcome of [
    new NotDone("overloaded", "first"),
    new Unknown("other cause"),
    false,
    new NotDone("overloaded", "same cause"),
    new NotDone("no-leader", "other reason"),
    true,
    new NotDone("overloaded", "after a success"),
  ]) {
    t.mock.timers.tick(5 * MINUTE_MS);
    await Promise.resolve();
  }
  outcome = new NotDone("closed", "while the server stops");
  t.mock.timers.tick(5 * MINUTE_MS);
  stop();
  await Promise.resolve();
  assert.deepEqual(
    lines,
    ["first", "other cause", "other reason", "after a success"].map(
      (cause) => `Automatic compaction has failed, and is retried each period: ${cause}`,
    ),
  );
});
