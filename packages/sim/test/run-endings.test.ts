/** What the log and the status of a schedule say about a run that was stopped. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { ScheduledRun } from "@holdfast/library";
import { testCluster } from "@holdfast/sim";

const MINUTE = 60_000;
const EACH_MINUTE = { everyMs: MINUTE };

const forever = () => new Promise(() => {});
const returnsAtSignal = ({ signal }: ScheduledRun) => once(signal, "abort");
const obeysSignal = (run: ScheduledRun) =>
  returnsAtSignal(run).then(() => run.signal.throwIfAborted());
const throwsAtSignal = (run: ScheduledRun) => returnsAtSignal(run).then(() => assert.fail("Oh"));

for (const [cause, task, hasFailed, line] of [
  ["time-limit", returnsAtSignal, false, /cut short .* time limit .* counts as done/],
  ["time-limit", obeysSignal, true, /gives up: .* time limit/],
  ["time-limit", throwsAtSignal, true, /gives up: Oh/],
  ["time-limit", forever, true, /gives up: .* time limit/],
  ["cancel", returnsAtSignal, true, /an operator has canceled/],
  ["cancel", obeysSignal, true, /an operator has canceled/],
  ["cancel", throwsAtSignal, true, /an operator has canceled/],
  ["cancel", forever, true, /an operator has canceled/],
] as const) {
  test(`log and status name the ${cause} that stops the task ${task.name}`, async () => {
    await using cluster = await testCluster();
    const worker = cluster.connect();
    worker.schedule("sweep", EACH_MINUTE, task, { timeoutMs: 10_000, attempts: 1 });
    await cluster.advance(MINUTE + 1000);

    if (cause === "cancel") await cluster.schedules.cancel("sweep");
    await cluster.advance(20_000);

    const { last } = (await cluster.schedules.list())[0] ?? {};
    assert.deepEqual([last?.stoppedBy, last?.hasFailed], [cause, hasFailed]);
    assert.match(cluster.warnings.at(-1) ?? "", line);
    assert.equal(cluster.warnings.length, task === forever ? 2 : 1);
  });
}

test("a task that finishes during close, without a look at its signal, wasn't cut short", async () => {
  await using cluster = await testCluster();
  const worker = cluster.connect();
  let closed: Promise<void> | undefined;
  worker.schedule("sweep", EACH_MINUTE, () => {
    closed = worker.close();
  });
  await cluster.advance(MINUTE);
  await closed;

  const { state, last } = (await cluster.schedules.list())[0] ?? {};
  assert.deepEqual([state, last?.stoppedBy, cluster.warnings], ["ok", undefined, []]);
});
