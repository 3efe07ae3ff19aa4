/** Automatic compaction keeps what its setting promises, and drops the rest. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { NotDone, Unknown } from "@holdfast/library";
import { type AutoCompaction, startAutoCompaction } from "../src/etcd/auto-compaction.ts";

const MINUTE_MS = 60_000;

class OneTimerClock {
  #leftMs = 0;
  #run = (): void => {};

  setTimer(delayMs: number, run: () => void): { cancel(): void } {
    this.#leftMs += delayMs;
    this.#run = run;
    return { cancel() {} };
  }

  advance(ms: number): void {
    for (this.#leftMs -= ms; this.#leftMs <= 0; ) this.#run();
  }
}

/** The revision is the minute. Returns each compaction as `[minute, revision]`. */
function compactions(setting: AutoCompaction, minutes: number): number[][] {
  const local = { revision: 0, compactedRevision: 0 };
  const done: number[][] = [];
  const compactAsLeader = async (revision: number): Promise<boolean> => {
    done.push([local.revision, revision]);
    return true;
  };
  const clock = new OneTimerClock();
  const stop = startAutoCompaction({ local, compactAsLeader }, clock, setting, assert.fail);
  while (++local.revision <= minutes) clock.advance(MINUTE_MS);
  stop();
  return done;
}

test("each period, or each hour, it compacts to the revision of a period ago", () => {
  const every = (minutes: number) =>
    ({ mode: "periodic", retention: minutes * MINUTE_MS }) as const;
  assert.deepEqual(compactions(every(10), 35), [
    [20, 10],
    [30, 20],
  ]);
  assert.deepEqual(compactions(every(180), 310), [
    [240, 60],
    [300, 120],
  ]);
});

test("every five minutes, it compacts all but a number of revisions", () => {
  assert.deepEqual(compactions({ mode: "revision", retention: 7 }, 16), [
    [10, 3],
    [15, 8],
  ]);
});

test("each cause of failure is logged once, and again after a success", async () => {
  const local = { revision: 9, compactedRevision: 0 };
  const lines: string[] = [];
  let outcome: Error | boolean = false;
  const compactAsLeader = (): Promise<boolean> =>
    outcome instanceof Error ? Promise.reject(outcome) : Promise.resolve(outcome);
  const clock = new OneTimerClock();
  const setting = { mode: "revision", retention: 1 } as const;
  const stop = startAutoCompaction({ local, compactAsLeader }, clock, setting, (line) =>
    lines.push(line),
  );
  for (outcome of [
    new NotDone("overloaded", "first"),
    new Unknown("other cause"),
    false,
    new NotDone("overloaded", "same cause"),
    new NotDone("no-leader", "other reason"),
    true,
    new NotDone("overloaded", "after a success"),
  ]) {
    clock.advance(5 * MINUTE_MS);
    await Promise.resolve();
  }
  outcome = new NotDone("closed", "while the server stops");
  clock.advance(5 * MINUTE_MS);
  stop();
  await Promise.resolve();
  assert.deepEqual(
    lines,
    ["first", "other cause", "other reason", "after a success"].map(
      (cause) => `Automatic compaction has failed, and is retried each period: ${cause}`,
    ),
  );
});
