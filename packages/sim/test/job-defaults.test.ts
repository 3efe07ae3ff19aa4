/** What `once`, pauses, requests and removals do without any option. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { Lease, ScheduledRun } from "@holdfast/library";
import { type TestClient, testCluster } from "@holdfast/sim";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const HOURLY = { everyMs: HOUR };

/** Declares the job "bill", and notes the hour and the number of each attempt. */
function billing(worker: Pick<TestClient, "schedule">, calls: string[] = []) {
  const job = { calls, work: (_: ScheduledRun): unknown => assert.fail("The database is down") };
  const task = (run: ScheduledRun) => {
    calls.push(`${(+run.dueAt / HOUR).toFixed(1)} #${run.attempt}`);
    return job.work(run);
  };
  worker.schedule("bill", HOURLY, task, { retryMs: MINUTE, attempts: 3 });
  return job;
}

const returnsAtSignal = ({ signal }: Lease) => once(signal, "abort");

test("once remembers forever, and makes a mark last that would expire", async () => {
  await using cluster = await testCluster();
  const ran = (name: string, rememberMs?: number) => cluster.once(name, () => {}, { rememberMs });
  await Promise.all([ran("default"), ran("made to last", HOUR), ran("short", HOUR)]);
  assert.deepEqual([await ran("made to last"), await ran("short", DAY)], [false, false]);
  assert.equal(await ran("default", HOUR), false);

  await cluster.advance(40 * DAY);

  const again = [await ran("default"), await ran("made to last"), await ran("short")];
  assert.deepEqual(again, [false, false, true]);
});

test("locks-20 a task that returns because of its signal runs again", async () => {
  await using cluster = await testCluster({ date: 0 });
  const first = cluster.connect();
  const { calls } = Object.assign(billing(first), { work: returnsAtSignal });
  const failure = first.once("import", returnsAtSignal).catch((error) => error);
  await cluster.advance(HOUR + MINUTE);

  await first.close();
  billing(cluster, calls).work = () => {};
  await cluster.advance(MINUTE);

  assert.equal((await failure).code, "LEASE_ENDED");
  assert.equal(await cluster.once("import", () => {}), true);
  assert.deepEqual(calls, ["1.0 #1", "1.0 #2"]);
  assert.deepEqual([(await cluster.schedules.list())[0]?.failedRuns, cluster.warnings], [0, []]);
});

test("locks-20 a task is done if it never reads its signal, or fires it by its own release", async () => {
  await using cluster = await testCluster();
  const stop = new AbortController();
  assert.equal(await cluster.once("deaf", () => stop.abort(), { signal: stop.signal }), true);
  const releases = (lease: Lease) => Promise.all([returnsAtSignal(lease), lease.release()]);
  assert.equal(await cluster.once("releases", releases), true);
});

for (const [what, work] of [
  ["a failure", undefined],
  ["an interruption", returnsAtSignal],
] as const) {
  test(`schedules-14 a pause holds back the attempt after ${what}, also after a restart`, async () => {
    await using cluster = await testCluster({ date: 0 });
    const first = cluster.connect();
    const { calls } = Object.assign(billing(first), work && { work });
    await cluster.advance(HOUR + 1000);
    await cluster.schedules.pause("bill");
    await first.close();

    billing(cluster, calls).work = () => {};
    await cluster.advance(HOUR / 2);
    assert.deepEqual(calls, ["1.0 #1"]);
    await cluster.schedules.resume("bill");
    await cluster.advance(1000);

    assert.deepEqual(calls, ["1.0 #1", "1.0 #2"]);
  });
}

test("schedules-14 during a pause, each request for a waiting run makes one attempt", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { calls } = billing(cluster);
  await cluster.advance(HOUR + 1000);
  await cluster.schedules.pause("bill");

  await cluster.schedules.run("bill");
  await cluster.advance(HOUR);
  assert.deepEqual(calls, ["1.0 #1", "1.0 #2"]);
  await cluster.schedules.retry("bill");
  await cluster.advance(HOUR);

  assert.deepEqual(calls, ["1.0 #1", "1.0 #2", "1.0 #3"]);
});

test("schedules-14 a retry has all attempts in the pause of its request, and none in a later one", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { calls } = billing(cluster);
  const { schedules } = cluster;
  await cluster.advance(1.2 * HOUR);
  await schedules.pause("bill");
  await schedules.retry("bill");
  await cluster.advance(1.5 * MINUTE);
  assert.deepEqual(calls.slice(3), ["1.0 #1", "1.0 #2"]);

  await schedules.resume("bill");
  await cluster.advance(1);
  await schedules.pause("bill");
  await cluster.advance(HOUR);

  assert.equal(calls.length, 5);
});

test("schedules-14 a retry during a pause isn't stuck after a run that the pause holds back", async () => {
  await using cluster = await testCluster({ date: 0 });
  const job = billing(cluster);
  await cluster.advance(2 * HOUR + 1000);
  await cluster.schedules.pause("bill");
  job.work = () => {};

  await cluster.schedules.retry("bill", { dueAt: HOUR });
  await cluster.advance(2 * MINUTE);

  assert.deepEqual(job.calls.slice(3), ["2.0 #1", "2.0 #2", "1.0 #1"]);
});

test("schedules-14 an attempt that is asked for in a pause is made again after a deployment", async () => {
  await using cluster = await testCluster({ date: 0 });
  const old = cluster.connect();
  const job = billing(old);
  await cluster.advance(HOUR + 1000);
  await cluster.schedules.pause("bill");
  job.work = returnsAtSignal;
  await cluster.schedules.run("bill");
  await cluster.advance(1000);

  await old.close();
  billing(cluster.connect(), job.calls);
  await cluster.advance(HOUR);

  assert.deepEqual(job.calls, ["1.0 #1", "1.0 #2", "1.0 #3"]);
});

test("schedules-14 a request whose attempt has begun doesn't count in the next pause", async () => {
  await using cluster = await testCluster({ date: 0 });
  const old = cluster.connect();
  const job = billing(old);
  await cluster.advance(HOUR + 1000);
  await cluster.schedules.pause("bill");
  job.work = returnsAtSignal;
  await cluster.schedules.run("bill");
  await cluster.advance(1000);

  await cluster.schedules.resume("bill");
  await cluster.schedules.pause("bill");
  await old.close();
  billing(cluster.connect(), job.calls);
  await cluster.advance(HOUR);

  assert.deepEqual(job.calls, ["1.0 #1", "1.0 #2"]);
});

test("schedules-14 a pause holds a run back again once the retry behind it is dismissed", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { calls } = billing(cluster);
  await cluster.advance(2 * HOUR + 1000);
  await cluster.schedules.pause("bill");

  await cluster.schedules.retry("bill", { dueAt: HOUR });
  await cluster.schedules.dismiss("bill");
  await cluster.advance(HOUR);

  assert.deepEqual(calls.slice(3), ["2.0 #1"]);
});

test("a run that is asked for during an attempt follows the last attempt", async () => {
  await using cluster = await testCluster({ date: 0 });
  const job = billing(cluster);
  job.work = async () => {
    job.work = () => {};
    await cluster.schedules.run("bill");
    throw new Error("The database is busy");
  };
  await cluster.advance(1.5 * HOUR);

  assert.deepEqual(job.calls, ["1.0 #1", "1.0 #2", "1.0 #1"]);
  assert.equal((await cluster.schedules.history("bill"))[0]?.dueAt, HOUR + MINUTE);
});

test("remove refuses a paused schedule", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { calls } = billing(cluster);
  await cluster.schedules.pause("bill");

  await assert.rejects(cluster.schedules.remove("bill"), { name: "Refused", message: /paused/ });
  await cluster.advance(2 * HOUR);

  assert.deepEqual(calls, []);
});
