/** Schedules as data: `cluster.schedules`, rules that change, and hundreds at once. */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { machine, type ScheduledRun } from "@holdfast/library";
import { type TestClient, testCluster } from "@holdfast/sim";
import { Cron } from "croner";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const EACH_MINUTE = { everyMs: MINUTE };

const tenants = (count: number): string[] => Array.from({ length: count }, (_, n) => `tenant ${n}`);
const hours = (pattern: string): Cron => new Cron(`0 ${pattern} * * *`, { timezone: "UTC" });

test("any process lists schedules, starts a run, and removes one that has ended", async () => {
  await using cluster = await testCluster({ date: 0 });
  const [worker, operator, stop] = [cluster.connect(), cluster.connect(), new AbortController()];
  const runs: number[] = [];
  const states = async () => (await operator.schedules.list()).map((one) => [one.name, one.state]);
  worker.schedule("b", EACH_MINUTE, ({ dueAt }) => runs.push(+dueAt), { signal: stop.signal });
  worker.schedule("a", EACH_MINUTE, () => Promise.reject(new Error("No mail")), { attempts: 1 });
  assert.equal(await worker.schedules.run("b"), true);
  await cluster.advance(MINUTE);
  assert.deepEqual(runs, [0, MINUTE]);
  const [a, b] = await cluster.schedules.list();
  assert.deepEqual([a?.state, a?.error?.message], ["failed", "No mail"]);
  assert.deepEqual([b?.state, b?.runs, b?.nextAt], ["ok", 2, 2 * MINUTE]);

  stop.abort();
  await cluster.advance(2 * MINUTE);
  assert.deepEqual((await states())[1], ["b", "overdue"]);
  assert.equal(await operator.schedules.remove("b"), true);
  await cluster.advance(MINUTE);
  assert.deepEqual(await states(), [["a", "failed"]]);
  assert.equal(await operator.schedules.remove("b"), false);
  assert.equal(await operator.schedules.run("b"), false);
  await assert.rejects(operator.schedules.run(""), { name: "ConfigError" });
  await operator.close();
  await assert.rejects(operator.schedules.list(), { reason: "closed" });
});

test("a removed schedule starts again in a process that keeps it, but not in one that follows", async () => {
  await using cluster = await testCluster({ date: 0 });
  const stop = new AbortController();
  cluster.connect().schedule("left", EACH_MINUTE, () => {}, { signal: stop.signal });
  cluster.schedule("kept", EACH_MINUTE, () => {});
  await cluster.advance(1.5 * MINUTE);
  for (const name of ["left", "kept"]) await cluster.schedules.remove(name);
  await cluster.advance(0.4 * MINUTE);
  assert.deepEqual(await cluster.schedules.list(), []);
  stop.abort();
  await cluster.advance(0.2 * MINUTE);
  const left = (await cluster.schedules.list()).map(({ name, last }) => [name, last?.dueAt]);
  assert.deepEqual(left, [["kept", 2 * MINUTE]]);
  assert.match(cluster.warnings.join(), /removed schedule "kept" but still has it.*signal/);
});

test("schedules-4 a run in twenty processes takes at most 8 log entries, and outlives its runner", async () => {
  const probe = machine({
    state: () => ({}),
    commands: { index: (_, __: undefined, at) => at.index },
  });
  await using cluster = await testCluster({ machine: probe, date: 0 });
  const entriesIn = async (ms: number): Promise<number> => {
    const before = await cluster.do.index(undefined);
    await cluster.advance(ms);
    return (await cluster.do.index(undefined)) - before;
  };
  const runners: TestClient[] = [];
  for (const one of Array.from({ length: 20 }, () => cluster.connect())) {
    one.schedule("sweep", EACH_MINUTE, () => runners.push(one));
  }
  await cluster.advance(10_000);
  const ofProbe = await entriesIn(20_000);
  const entries = ((await entriesIn(3 * MINUTE)) - ofProbe) / 3;
  assert.ok(runners.length === 3 && entries <= 8, `${entries} entries`);

  runners[2]?.kill();
  await cluster.advance(30_000);
  assert.equal(runners.length, 4);
});

test("spread gives each name its own times, the same in every process and release", async () => {
  await using cluster = await testCluster({ date: 0 });
  const runs = new Map<string, number[]>(tenants(60).map((name) => [name, []]));
  for (const one of [cluster, cluster.connect()]) {
    for (const [name, times] of runs) {
      one.schedule(name, { everyMs: MINUTE, spread: true }, ({ dueAt }) => times.push(+dueAt));
    }
  }
  await cluster.advance(2 * MINUTE);
  const quarters = [0, 0, 0, 0].map(
    (_, nth) => [...runs.values()].filter(([at = 0]) => Math.floor(at / 15_000) === nth).length,
  );
  assert.ok(Math.min(...quarters) >= 10, `${quarters}`);
  for (const [first = 0, ...rest] of runs.values()) assert.deepEqual(rest, [first + MINUTE]);
  assert.deepEqual(runs.get("tenant 0"), [19_207, 79_207]);
});

test("at most 100 runs start at once, and tasks that last hold up none for long", async () => {
  await using cluster = await testCluster({ date: MINUTE - 1 });
  const stop = new AbortController();
  let started = 0;
  const task = ({ signal }: ScheduledRun) => {
    started++;
    return new Promise((resolve) => signal.addEventListener("abort", resolve));
  };
  // With "none", a run is left out if it is more than 10 s late for another reason.
  const options = { missed: "none", ttlMs: 5000, signal: stop.signal } as const;
  for (const name of tenants(1250)) cluster.schedule(name, EACH_MINUTE, task, options);
  assert.equal(getEventListeners(stop.signal, "abort").length, 1);
  await cluster.advance(1);
  assert.equal(started, 100);
  await cluster.advance(1000);
  assert.equal(started, 200);
  await cluster.advance(11_000);
  assert.equal(started, 1250);
  const all = await cluster.schedules.list();
  assert.equal(all.filter(({ state }) => state === "running").length, 1250);
  assert.equal(cluster.warnings.length, 1);
  assert.match(cluster.warnings.join(), /10 s late, as it starts only 100 runs at once.*spread/);
});

test("schedules that wait for a taken name, or whose rule throws, hold up no other", async () => {
  await using cluster = await testCluster({ date: MINUTE - 1 });
  const nextRun = () => (cluster.now() < MINUTE ? new Date(MINUTE) : assert.fail("No calendar"));
  let runs = 0;
  for (const name of tenants(100)) {
    await cluster.lock(name);
    cluster.schedule(name, EACH_MINUTE, () => {});
    cluster.schedule(`broken ${name}`, { nextRun }, () => {});
  }
  cluster.schedule("well", { everyMs: MINUTE + 500 }, () => runs++);
  await cluster.advance(3000);
  assert.equal(runs, 1);
  assert.equal(cluster.warnings.length, 1);
});

/** Each deployment is a rule and the hours from and to which its only process runs. */
for (const [what, missed, deployments, expected] of [
  [
    "longer hours don't run for the past",
    "latest",
    [
      ["9-17", 16.5, 21],
      ["9-18", 21, 33.5],
    ],
    [17, 33],
  ],
  [
    "a time that a changed rule has planned is missed",
    "all",
    [
      ["3", 2, 3.5],
      ["4,5", 3.5, 3.7],
      ["4,5", 5.5, 6],
    ],
    [3, 4, 5],
  ],
  [
    "a planned time that the new rule has runs alone",
    "all",
    [
      ["3", 0.5, 2.5],
      ["1-6", 5.5, 6.5],
    ],
    [3, 6],
  ],
  [
    "a planned time that the new rule lacks is dropped",
    "latest",
    [
      ["3", 2, 2.5],
      ["2,4,6", 5.5, 6.5],
    ],
    [6],
  ],
  [
    "a time that was rolled back doesn't run at the second rollout",
    "all",
    [
      ["2", 0, 3],
      ["2,4", 3, 3.1],
      ["2", 3.1, 3.2],
      ["2,4", 5, 6],
    ],
    [2],
  ],
  [
    "a time that has passed under another rule isn't missed",
    "latest",
    [
      ["2", 0, 1],
      ["9", 1, 3],
      ["2", 3, 4],
    ],
    [],
  ],
  [
    "the fourth rule in a row has its plan",
    "latest",
    [
      ["5", 1, 1.1],
      ["6", 1.1, 1.2],
      ["7", 1.2, 1.3],
      ["2,3", 1.3, 1.4],
      ["2,3", 3.5, 4],
    ],
    [3],
  ],
] as const) {
  test(`schedules-3 ${what}`, async () => {
    await using cluster = await testCluster({ date: 0 });
    const runs: number[] = [];
    for (const [pattern, from, to] of deployments) {
      await cluster.advance(Math.round(from * HOUR) - cluster.now());
      const one = cluster.connect();
      one.schedule("report", hours(pattern), ({ dueAt }) => runs.push(+dueAt / HOUR), { missed });
      await cluster.advance(Math.round(to * HOUR) - cluster.now());
      await one.close();
    }
    assert.deepEqual(runs, expected);
  });
}

test("a rule is asked only about times that have come, and list shows that of the newest", async () => {
  await using cluster = await testCluster({ date: 0 });
  const everyHours = (count: number) => ({
    nextRun(after: Date): Date {
      assert.ok(+after <= cluster.now(), "The calendar doesn't reach that far");
      return new Date((Math.floor(+after / (count * HOUR)) + 1) * count * HOUR);
    },
  });
  const nextHours: number[] = [];
  for (const count of [1, 3, 1]) {
    const one = cluster.connect();
    one.schedule("report", everyHours(count), () => {});
    await cluster.advance(25 * MINUTE);
    nextHours.push(((await one.schedules.list())[0]?.nextAt ?? 0) / HOUR);
    await one.close();
  }
  assert.deepEqual([nextHours, cluster.warnings], [[1, 3, 2], []]);
});

test("the guide's schedule per tenant follows tenants that come, change and go", async () => {
  const guide = readFileSync(
    new URL("../../../../docs/guide/schedules.md", import.meta.url),
    "utf8",
  );
  const [, sample = ""] = /## A schedule per tenant.*?```ts\n(.*?)```/s.exec(guide) ?? [];
  const code = sample.replaceAll(/<.*>(?=\()|: string/g, "");
  const start = new Function("cluster", "poll", `return (async () => {${code}})()`);
  await using cluster = await testCluster({ date: 0 });
  const runs: string[] = [];
  const runsIn = (ms: number) => cluster.advance(ms).then(() => runs.splice(0).sort().join());
  const map = await cluster.map("tenants");
  await map.set("ann", EACH_MINUTE);
  for (const one of [cluster, cluster.connect()]) await start(one, (id: string) => runs.push(id));
  await map.set("bob", EACH_MINUTE);
  assert.equal(await runsIn(MINUTE), "ann,bob");
  await map.set("ann", { everyMs: MINUTE / 2 });
  await map.delete("bob");
  assert.equal(await runsIn(MINUTE), "ann,ann");
  const left = (await cluster.schedules.list()).map(({ name, state }) => [name, state]);
  assert.deepEqual([left, cluster.warnings], [[["report ann", "ok"]], []]);
});
