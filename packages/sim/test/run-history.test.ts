/** The history of a schedule, and an operator's retries and pauses. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { machine, type ScheduledRun, type ScheduleOptions } from "@holdfast/library";
import { type TestClient, testCluster } from "@holdfast/sim";

const MINUTE = 60_000;
const EACH_MINUTE = { everyMs: MINUTE };

/** Declares the job "bill". It fails for the minutes in `broken`, and notes each call's minute. */
function billing(worker: Pick<TestClient, "schedule">, options: ScheduleOptions = {}) {
  const [broken, calls] = [new Set<number>(), [] as number[]];
  const task = ({ dueAt }: ScheduledRun) => {
    calls.push(+dueAt / MINUTE);
    if (broken.has(+dueAt / MINUTE)) throw new Error(`No tax rate in minute ${+dueAt / MINUTE}`);
  };
  worker.schedule("bill", EACH_MINUTE, task, { attempts: 1, ...options });
  return { broken, calls };
}

/** Such as "3 failed", or "4-6 skipped". */
async function outcomes({ schedules }: Pick<TestClient, "schedules">): Promise<string[]> {
  return (await schedules.history("bill")).map(({ dueAt, lastDueAt, outcome }) => {
    return `${dueAt / MINUTE}${lastDueAt === undefined ? "" : `-${lastDueAt / MINUTE}`} ${outcome}`;
  });
}

const minutes = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, nth) => from + nth);

test("schedules-9 a row has the times, attempts, process, outcome and error of its run", async () => {
  await using cluster = await testCluster({ date: 0 });
  const task = ({ dueAt, attempt }: ScheduledRun) => {
    if (+dueAt === MINUTE || attempt === 1) throw new Error(`Attempt ${attempt} fails`);
  };
  cluster.schedule("bill", EACH_MINUTE, task, { attempts: 2, retryMs: 3000 });
  assert.deepEqual(await cluster.schedules.history("bill"), []);
  await cluster.advance(2.5 * MINUTE);

  const rows = await cluster.connect().schedules.history("bill");
  const run = (at: number) => ({ dueAt: at, beganAt: at, endedAt: at + 3000, attempts: 2 });
  const holder = rows[0]?.holder ?? assert.fail("no holder");
  assert.deepEqual(rows, [
    { ...run(2 * MINUTE), holder, outcome: "ok", error: "Attempt 1 fails" },
    { ...run(MINUTE), holder, outcome: "failed", error: "Attempt 2 fails" },
  ]);
});

test("the history has 30 rows and 10 closed failures before them, and ends with its record", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { broken } = billing(cluster);
  for (const minute of minutes(1, 45)) broken.add(minute);
  const rows = (from: number, to: number, outcome: string) =>
    minutes(from, to).map((minute) => `${minute} ${outcome}`);
  await cluster.advance(45 * MINUTE);
  assert.deepEqual(await outcomes(cluster), rows(1, 45, "failed").reverse());
  await cluster.advance(55 * MINUTE);
  await cluster.schedules.dismiss("bill");
  const kept = [...rows(36, 45, "failed"), ...rows(71, 100, "ok")];
  assert.deepEqual(await outcomes(cluster), kept.reverse());
  assert.deepEqual(await cluster.kv.list(""), []);

  await cluster.schedules.remove("bill");
  await cluster.advance(MINUTE);
  assert.deepEqual(await outcomes(cluster), ["101 ok"]);
});

test("a run with its row takes four log entries", async () => {
  const probe = machine({
    state: () => ({}),
    commands: { index: (_, __: undefined, at) => at.index },
  });
  await using cluster = await testCluster({ machine: probe, date: 0 });
  cluster.schedule("bill", { everyMs: 100 }, () => {});
  await cluster.advance(4000);
  const before = await cluster.do.index(undefined);
  await cluster.advance(1000);
  const entries = (await cluster.do.index(undefined)) - before - 1;
  assert.equal(Math.round(entries / 10), 4);
});

for (const [missed, wanted] of [
  ["latest", ["5 ok", "4 ok", "2-3 skipped", "1 ok"]],
  ["all", ["5 ok", "4 ok", "3 ok", "2 ok", "1 ok"]],
  ["none", ["5 ok", "2-4 skipped", "1 ok"]],
] as const) {
  test(`with missed: "${missed}", the history has each time of an outage`, async () => {
    await using cluster = await testCluster({ date: 0 });
    const first = cluster.connect();
    billing(first, { missed });
    await cluster.advance(1.5 * MINUTE);
    await first.close();
    await cluster.advance(3 * MINUTE);
    billing(cluster.connect(), { missed });
    await cluster.advance(MINUTE);
    assert.deepEqual([await outcomes(cluster), cluster.warnings], [wanted, []]);
  });

  test(`with missed: "${missed}", a pause outlasts its process and then counts as an outage`, async () => {
    await using cluster = await testCluster({ date: 0 });
    const first = cluster.connect();
    billing(first, { missed });
    await cluster.advance(1.5 * MINUTE);
    const { schedules } = cluster;
    assert.deepEqual([await schedules.pause("bill"), await schedules.pause("bill")], [true, false]);
    await first.close();
    const { calls } = billing(cluster.connect(), { missed });
    // The last time of the pause is so recent that after an outage even "none" would run it.
    await cluster.advance(2.5 * MINUTE + 1000);
    const [{ state, pausedAt, overdueMs } = assert.fail()] = await schedules.list();
    assert.deepEqual([calls, state, pausedAt, overdueMs], [[], "ok", 1.5 * MINUTE, 0]);

    assert.deepEqual(
      [await schedules.resume("bill"), await schedules.resume("bill")],
      [true, false],
    );
    await cluster.advance(MINUTE);
    assert.deepEqual([await outcomes(cluster), cluster.warnings], [wanted, []]);
    assert.ok(!("pausedAt" in ((await schedules.list())[0] ?? assert.fail())));
  });
}

test("times that many short processes have left out are one row, in its place among extra runs", async () => {
  await using cluster = await testCluster({ date: 0 });
  await cluster.advance(MINUTE / 4);
  for (const _ of minutes(0, 6)) {
    const script = cluster.connect();
    billing(script, { missed: "none" });
    await cluster.advance(MINUTE / 4);
    await script.close();
    await cluster.advance((3 * MINUTE) / 4);
  }
  billing(cluster, { missed: "none" });
  await cluster.advance(MINUTE / 4);
  assert.deepEqual(await outcomes(cluster), ["1-7 skipped"]);
  await cluster.schedules.run("bill");
  await cluster.advance(MINUTE);
  assert.deepEqual(await outcomes(cluster), ["8 ok", "7.5 ok", "1-7 skipped"]);
});

test("schedules-11 a retry has the failed time and fresh attempts, and asking twice runs it once", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { broken, calls } = billing(cluster, { attempts: 2 });
  broken.add(1).add(2);
  await cluster.advance(3.5 * MINUTE);
  const { schedules } = cluster.connect();
  const [{ last } = assert.fail()] = await schedules.list();
  calls.length = 0;

  assert.equal(await schedules.retry("bill", { dueAt: new Date(MINUTE) }), MINUTE);
  await cluster.advance(5000);
  broken.clear();
  const asked = await Promise.all([schedules.retry("bill"), schedules.retry("bill")]);
  await cluster.advance(5000);
  assert.deepEqual(
    [asked, calls],
    [
      [MINUTE, MINUTE],
      [1, 1, 1],
    ],
  );
  assert.deepEqual(await outcomes(cluster), ["1 ok", "1 failed", "3 ok", "2 failed", "1 failed"]);
  assert.deepEqual((await schedules.list())[0]?.last, last);
  assert.equal(await schedules.retry("bill"), 2 * MINUTE);
});

test("a retry of the last run replaces it as the last, and clears the failure", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { broken } = billing(cluster);
  broken.add(1);
  await cluster.advance(1.5 * MINUTE);
  broken.clear();
  await cluster.schedules.retry("bill");
  await cluster.advance(1000);
  const [{ state, last, nextAt } = assert.fail()] = await cluster.schedules.list();
  assert.deepEqual([state, last?.dueAt, nextAt], ["ok", MINUTE, 2 * MINUTE]);
});

test("a time whose good retry has left the history can't run again", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { broken, calls } = billing(cluster);
  broken.add(1);
  await cluster.advance(1.5 * MINUTE);
  broken.clear();
  await cluster.schedules.retry("bill");
  await cluster.advance(70 * MINUTE);

  const oldest = (await cluster.schedules.history("bill")).at(-1);
  assert.deepEqual([oldest?.outcome, oldest?.succeededAt], ["failed", 1.5 * MINUTE]);
  await assert.rejects(cluster.schedules.retry("bill"), /no failed run to retry/);
  await assert.rejects(cluster.schedules.retry("bill", { dueAt: MINUTE }), /has succeeded/);
  assert.equal(calls.filter((minute) => minute === 1).length, 2);
});

test("20 failures can wait for their retry, with an extra run, during a pause", async () => {
  await using cluster = await testCluster({ date: 0 });
  const first = cluster.connect();
  const { broken } = billing(first);
  for (const minute of minutes(1, 40)) broken.add(minute);
  await cluster.advance(40.5 * MINUTE);
  await first.close();
  const { schedules } = cluster;
  await schedules.pause("bill");
  for (const minute of minutes(1, 20)) await schedules.retry("bill", { dueAt: minute * MINUTE });
  await assert.rejects(schedules.retry("bill"), /has 20 retries waiting: ask again/);
  const [{ state, retries } = assert.fail()] = await schedules.list();
  assert.deepEqual([state, retries?.length], ["requested", 20]);
  await schedules.run("bill");

  const { calls } = billing(cluster);
  await cluster.advance(2 * MINUTE);
  assert.deepEqual(calls, [...minutes(1, 20), 40.5]);
});

test("a retry waits for the current run, and a pause lets that run use its attempts", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { broken, calls } = billing(cluster, { attempts: 2, retryMs: 20_000 });
  broken.add(1).add(2);
  await cluster.advance(2 * MINUTE + 1000);
  await cluster.schedules.pause("bill");
  broken.clear();
  assert.equal(await cluster.schedules.retry("bill"), MINUTE);
  await cluster.advance(10_000);
  assert.deepEqual(calls, [1, 1, 2]);
  await cluster.advance(5 * MINUTE);
  assert.deepEqual(calls, [1, 1, 2, 2, 1]);
});

test("a retry of a run that waits for its next attempt makes that attempt now", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { broken, calls } = billing(cluster, { attempts: 2, retryMs: 50_000 });
  broken.add(1).add(3);
  await cluster.advance(3 * MINUTE + 1000);
  broken.clear();
  assert.equal(await cluster.schedules.retry("bill"), 3 * MINUTE);
  await cluster.advance(1000);
  assert.deepEqual(calls, [1, 1, 2, 3, 3]);
});

test("a time in its first attempt can't be retried", async () => {
  await using cluster = await testCluster({ date: 0 });
  cluster.schedule("bill", EACH_MINUTE, ({ signal }) => once(signal, "abort"));
  await cluster.advance(MINUTE + 1000);
  await assert.rejects(cluster.schedules.retry("bill", { dueAt: MINUTE }), /is in progress/);
});

test("the rows of retries don't displace the failures that still need one", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { broken, calls } = billing(cluster);
  for (const minute of minutes(1, 40)) broken.add(minute);
  await cluster.advance(40 * MINUTE);
  broken.clear();
  for (const _ of minutes(1, 40)) {
    await cluster.schedules.retry("bill");
    await cluster.advance(1000);
  }
  assert.deepEqual(calls.slice(40), minutes(1, 40).reverse());
});

test("a rule that throws for the past doesn't stop a schedule that leaves the past out", async () => {
  await using cluster = await testCluster({ date: 0 });
  let knownFrom = 0;
  const nextRun = (after: Date) => {
    if (+after < knownFrom) throw new Error("The calendar has dropped that day");
    return new Date(+after - (+after % MINUTE) + MINUTE);
  };
  const first = cluster.connect();
  first.schedule("bill", { nextRun }, () => {}, { missed: "none" });
  await cluster.advance(1.5 * MINUTE);
  await cluster.schedules.pause("bill");
  await cluster.advance(10 * MINUTE);
  knownFrom = 10 * MINUTE;
  await cluster.schedules.resume("bill");
  await cluster.advance(MINUTE);
  const [newest, stretch] = await cluster.schedules.history("bill");
  const seen = [newest?.dueAt, stretch?.outcome, stretch?.dueAt];
  assert.deepEqual(seen, [12 * MINUTE, "skipped", 2 * MINUTE]);
});

test("an unknown name or time, or nothing to retry, is refused with a sentence", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { calls } = billing(cluster, { missed: "none" });
  const { schedules } = cluster;
  await cluster.advance(1.5 * MINUTE);
  await schedules.pause("bill");
  await cluster.advance(2 * MINUTE);
  await schedules.resume("bill");
  await cluster.advance(1000);
  const before = [await schedules.list(), await schedules.history("bill")];

  for (const call of ["history", "retry", "pause", "resume"] as const) {
    const message = 'There is no schedule "bil": holdfast jobs lists the names';
    await assert.rejects(schedules[call]("bil"), { name: "Refused", message });
    await assert.rejects(schedules[call](""), { name: "ConfigError" });
  }
  for (const [dueAt, message] of [
    [undefined, /^The schedule "bill" has no failed run to retry/],
    [MINUTE, /^The run for 1970-01-01T00:01:00.000Z of the schedule "bill" has succeeded/],
    [3 * MINUTE, /was left out, and only a failed one can be retried$/],
    [5, /^The run for 1970-01-01T00:00:00.005Z .* isn't in its history: holdfast jobs history/],
  ] as const) {
    await assert.rejects(schedules.retry("bill", { dueAt }), { name: "Refused", message });
  }
  for (const options of [
    { dueAt: "today" },
    { dueAt: new Date("") },
    { dueAt: 1e99 },
    { due: 1 },
    5,
  ]) {
    await assert.rejects(schedules.retry("bill", options as never), { name: "ConfigError" });
  }
  assert.deepEqual([await schedules.list(), await schedules.history("bill")], before);
  assert.deepEqual(calls, [1]);
});

test("a schedule that no process has is overdue only from its resume", async () => {
  await using cluster = await testCluster({ date: 0 });
  const worker = cluster.connect();
  billing(worker);
  await worker.schedules.pause("bill");
  await worker.close();
  await cluster.advance(60 * MINUTE);
  await cluster.schedules.resume("bill");
  const overdueMs = async () => (await cluster.schedules.list())[0]?.overdueMs;
  assert.equal(await overdueMs(), 0);
  await cluster.advance(MINUTE);
  assert.equal(await overdueMs(), MINUTE);
});
