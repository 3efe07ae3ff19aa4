/** Counting and dismissing the open failures of a schedule, and what a failing task is told. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { ScheduledRun } from "@holdfast/library";
import { type TestClient, testCluster } from "@holdfast/sim";

const MINUTE = 60_000;
const EACH_MINUTE = { everyMs: MINUTE };

/** Declares the job "bill". It fails until the minute `downUntil`, and notes each call's minute. */
function billing(worker: Pick<TestClient, "schedule">, downUntil: number) {
  const state = { downUntil, hangs: false, calls: [] as number[] };
  const task = async ({ dueAt, signal }: ScheduledRun) => {
    state.calls.push(+dueAt / MINUTE);
    if (state.hangs) await once(signal, "abort");
    if (+dueAt <= state.downUntil * MINUTE) throw new Error("The database is down");
  };
  worker.schedule("bill", EACH_MINUTE, task, { attempts: 1 });
  return state;
}

const openOf = async ({ schedules }: Pick<TestClient, "schedules">) =>
  (await schedules.list())[0]?.openFailures;

test("the failures of a long outage stay counted and listed after later successes", async () => {
  await using cluster = await testCluster({ date: 0 });
  const job = billing(cluster, 24);
  await cluster.advance(70.5 * MINUTE);

  const rows = await cluster.schedules.history("bill");
  assert.equal(rows.filter(({ outcome }) => outcome === "failed").length, 24);
  assert.deepEqual([await openOf(cluster), rows.at(-1)?.droppedFailures], [24, undefined]);
  await cluster.schedules.retry("bill", { dueAt: MINUTE });
  await cluster.advance(1000);
  assert.equal(await openOf(cluster), 24, "a time that has failed twice counts once");
  job.downUntil = 0;
  await cluster.schedules.retry("bill", { dueAt: MINUTE });
  await cluster.advance(1000);
  assert.equal(await openOf(cluster), 23);
});

test("schedules-13 retries that fail or are canceled displace no open failure", async () => {
  await using cluster = await testCluster({ date: 0 });
  const job = billing(cluster, 40);
  await cluster.advance(41.1 * MINUTE);
  const { schedules } = cluster;
  await schedules.dismiss("bill", { dueAt: 30 * MINUTE });
  await schedules.pause("bill");

  for (let nth = 0; nth < 50; nth++) {
    await schedules.retry("bill", { dueAt: (40 - (nth % 7)) * MINUTE });
    await cluster.advance(1000);
    assert.equal(await openOf(cluster), 39);
  }
  job.hangs = true;
  await schedules.retry("bill", { dueAt: 20 * MINUTE });
  await cluster.advance(1000);
  await schedules.cancel("bill");

  const times = Array.from({ length: 40 }, (_, nth) => nth + 1);
  assert.deepEqual(
    (await schedules.dismiss("bill")).map((dueAt) => dueAt / MINUTE),
    times.filter((minute) => minute !== 20 && minute !== 30),
  );
});

test("a dismissal takes back the waiting retry of its time, and no other", async () => {
  await using cluster = await testCluster({ date: 0 });
  const worker = cluster.connect();
  billing(worker, 2);
  await cluster.advance(3.1 * MINUTE);
  await worker.close();
  await cluster.schedules.retry("bill", { dueAt: MINUTE });
  await cluster.schedules.retry("bill", { dueAt: 2 * MINUTE });

  await cluster.schedules.dismiss("bill", { dueAt: MINUTE });

  const job = billing(cluster, 0);
  await cluster.advance(0.5 * MINUTE);
  assert.deepEqual(job.calls, [2]);
});

test("schedules-12 a dismissed failure keeps its outcome, isn't counted, and can be retried", async () => {
  await using cluster = await testCluster({ date: 0 });
  const job = billing(cluster, 24);
  await cluster.advance(70.5 * MINUTE);
  const { schedules } = cluster.connect();

  assert.deepEqual(await schedules.dismiss("bill", { dueAt: new Date(24 * MINUTE) }), [
    24 * MINUTE,
  ]);
  assert.equal(await openOf(cluster), 23);
  assert.equal(await schedules.retry("bill"), 23 * MINUTE);
  await cluster.advance(1000);
  assert.equal((await schedules.dismiss("bill")).length, 23);
  assert.equal(await openOf(cluster), undefined);
  const failures = (await schedules.history("bill")).filter(({ outcome }) => outcome === "failed");
  assert.ok(failures.length > 0 && failures.every(({ dismissedAt }) => dismissedAt !== undefined));
  await assert.rejects(schedules.retry("bill"), /no failed run to retry/);

  // The history no longer shows this time. If its retry fails, it is open again.
  await schedules.retry("bill", { dueAt: MINUTE });
  await cluster.advance(1000);
  assert.deepEqual([job.calls.at(-1), await openOf(cluster)], [1, 1]);
});

test("a canceled run isn't open, and nothing to dismiss is refused with a sentence", async () => {
  await using cluster = await testCluster({ date: 0 });
  cluster.schedule("bill", EACH_MINUTE, ({ signal }) => once(signal, "abort"));
  await cluster.advance(MINUTE + 1000);
  const { schedules } = cluster;
  await schedules.cancel("bill");
  await cluster.advance(1000);
  const before = await schedules.history("bill");

  assert.deepEqual([before[0]?.outcome, await openOf(cluster)], ["failed", undefined]);
  await assert.rejects(schedules.dismiss("bill"), /"bill" has no open failure to dismiss/);
  await assert.rejects(schedules.dismiss("bill", { dueAt: MINUTE }), /no open failure for 1970/);
  await assert.rejects(schedules.dismiss("bil"), { name: "Refused", message: /no schedule "bil"/ });
  for (const options of [{ dueAt: "today" }, { due: 1 }])
    await assert.rejects(schedules.dismiss("bill", options as never), { name: "ConfigError" });
  assert.deepEqual(await schedules.history("bill"), before);
});

test("a history says how many rows of failures it has dropped", async () => {
  await using cluster = await testCluster({ date: 0 });
  billing(cluster, 45);
  await cluster.advance(50.5 * MINUTE);

  const oldest = (await cluster.schedules.history("bill")).at(-1);
  assert.deepEqual([await openOf(cluster), oldest?.droppedFailures], [45, 5]);
});

test("a task knows its last attempt, also after an interruption", async () => {
  await using cluster = await testCluster({ date: 0 });
  const first = cluster.connect();
  const seen: unknown[] = [];
  const task = async ({ attempt, isLastAttempt, signal }: ScheduledRun) => {
    seen.push([attempt, isLastAttempt]);
    if (attempt === 1) await once(signal, "abort");
    throw signal.reason ?? new Error("The database is down");
  };
  first.schedule("bill", EACH_MINUTE, task, { attempts: 2 });
  await cluster.advance(MINUTE + 1000);
  await first.close();
  cluster.schedule("bill", EACH_MINUTE, task, { attempts: 2 });
  await cluster.advance(MINUTE / 2);

  assert.deepEqual(seen, [
    [1, false],
    [2, false],
    [3, true],
  ]);
});

test("a long error keeps its beginning and its reason, in the history and in the log", async () => {
  await using cluster = await testCluster({ date: 0 });
  const query = `Failed query: insert into "𝄞" values ${'($1, "ü"), '.repeat(2000)}`;
  const reason = new Error("duplicate key");
  const errors = [
    new Error(query, { cause: reason }),
    new Error(`${query} - duplicate key`),
    new Error(`${query} duplicate key ${query}`, { cause: reason }),
    new AggregateError([new Error(query, { cause: reason })], "Failed query in 1 of 9 tenants"),
    Array.from({ length: 12 }).reduce((cause, _, nth) => new Error(query + nth, { cause }), reason),
  ];
  for (const [nth, error] of errors.entries())
    cluster.schedule(`job ${nth}`, EACH_MINUTE, () => Promise.reject(error), { attempts: 1 });
  await cluster.advance(MINUTE + 1000);

  const stored = (await cluster.schedules.list()).map(({ error }) => error?.message ?? "");
  assert.deepEqual([stored.length, cluster.warnings.length], [errors.length, errors.length]);
  for (const text of [...stored, ...cluster.warnings]) {
    assert.match(text, /Failed query.*….*duplicate key/);
    assert.doesNotMatch(text, /\p{Surrogate}/u);
  }
  for (const text of stored) assert.ok(Buffer.byteLength(JSON.stringify(text)) <= 300, text);
});
