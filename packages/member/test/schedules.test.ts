/** Schedules on three members: with wrong clocks, a full store, and an operator. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ScheduledRun } from "@holdfast/library";
import { ClusterHandle } from "@holdfast/library";
import type { Member } from "../src/create-member.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

const EVERY = { everyMs: 10_000 };
const DAY_MS = 86_400_000;

/** A process on a member's port, whose wall clock is ahead by `aheadMs`. */
function processOn({ clock }: MemberScene, port: Member, aheadMs: number, nth = 0) {
  const [warnings, runs]: [string[], number[]] = [[], []];
  let leases = BigInt(aheadMs) + BigInt(nth) * 1_000_003_000n;
  const wall = { aheadMs };
  const platform = {
    clock,
    date: () => Math.floor(clock.now()) + wall.aheadMs,
    createController: () => new AbortController(),
    drawLeaseId: () => (leases += 1000n),
    holder: `ahead ${aheadMs}`,
    observe: ({ text }: { text: string }) => void warnings.push(text),
  };
  const cluster = new ClusterHandle({ port, platform, machine: undefined, close: async () => {} });
  const task = ({ dueAt }: ScheduledRun) => runs.push(+dueAt);
  return { cluster, warnings, runs, task, wall };
}

test("after a clock that was a day ahead, a schedule is stuck until it is repaired", () =>
  withMembers(async (stage) => {
    const [one, two] = await stage.startAll();
    const [wrong, right] = [processOn(stage, one.port, DAY_MS), processOn(stage, two.port, 0)];
    wrong.cluster.schedule("sweep", EVERY, wrong.task);
    await stage.clock.sleep(15_000);
    await wrong.cluster.close();
    right.cluster.schedule("sweep", EVERY, right.task, { missed: "all" });
    right.cluster.schedule("well", { everyMs: DAY_MS }, right.task);
    await stage.clock.sleep(20_000);
    assert.deepEqual([wrong.runs, right.runs, right.warnings.length], [[DAY_MS + 10_000], [], 1]);
    assert.match(right.warnings.join(), /"sweep" stuck, .* 1440 min ahead.*holdfast jobs repair/);
    const states = async () => (await right.cluster.schedules.list()).map(({ state }) => state);
    assert.deepEqual(await states(), ["stuck", "new"]);

    assert.deepEqual(await right.cluster.schedules.repair(), ["sweep"]);
    await stage.clock.sleep(10_000);
    assert.deepEqual([right.runs, await states()], [[40_000], ["ok", "new"]]);
    await right.cluster.close();
  }));

test("a list of schedules has one deadline, although it reads two ranges", (t) =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const { cluster } = processOn(stage, port, 0);
    await cluster.schedules.list();
    const range = port.store.range.bind(port.store);
    const limitsMs: number[] = [];
    t.mock.method(port.store, "range", async (...[request, options]: Parameters<typeof range>) => {
      limitsMs.push(options?.timeoutMs ?? Number.NaN);
      await stage.clock.sleep(600);
      return await range(request, options);
    });

    await cluster.schedules.list({ timeoutMs: 2000 });

    assert.deepEqual(
      limitsMs.map((ms) => Math.round(ms / 100)),
      [20, 14],
    );
  }));

test("schedules-5 after a canceled run, another process gets the next one", () =>
  withMembers(async (stage) => {
    const [{ port, cluster }] = await stage.startAll();
    const both = [1, 2].map((nth) => processOn(stage, port, 0, nth).cluster);
    let holders = "";
    for (const [nth, one] of both.entries()) {
      one.schedule("export", EVERY, ({ signal }) => {
        holders += nth;
        return new Promise((end) => signal.addEventListener("abort", end));
      });
    }
    await stage.clock.sleep(EVERY.everyMs / 2);
    for (let runs = 0; runs < 6; runs++) {
      await stage.clock.sleep(EVERY.everyMs);
      await cluster.schedules.cancel("export");
    }
    await Promise.all(both.map((one) => one.close()));
    assert.match(holders, /010101|101010/);
  }));

test("a repair by a clock that is behind repeats no run", () =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const [right, behind] = [processOn(stage, port, DAY_MS), processOn(stage, port, 0)];
    right.cluster.schedule("sweep", EVERY, right.task, { missed: "all" });
    await stage.clock.sleep(15_000);
    assert.deepEqual(await behind.cluster.schedules.repair(), ["sweep"]);
    await stage.clock.sleep(10_000);
    assert.deepEqual(right.runs, [DAY_MS + 10_000, DAY_MS + 20_000]);
    await right.cluster.close();
  }));

for (const [what, everyMs, taskMs] of [
  ["that is due", 4000, 0],
  ["that takes a while", 4000, 1500],
  ["that follows the last one at once", 1000, 1200],
  ["that an operator starts", DAY_MS, 0],
] as const) {
  test(`schedules-4 a run ${what} costs as much with twenty processes as with one`, async (t) => {
    const costs: number[][] = [];
    for (const length of [1, 20]) {
      await withMembers(async (stage) => {
        const members = await stage.startAll();
        const [{ cluster: operator, port }] = members;
        const writes = members.map((one) => t.mock.method(one.port.store, "execute").mock);
        const all = Array.from({ length }, (_, nth) =>
          processOn(stage, members[nth % 3]?.port ?? port, 0, nth),
        );
        // The log also has the entries by which members compare their states after any write.
        const counts: [writes: number, entries: number][] = [];
        const task = (): Promise<void> => {
          const sum = writes.reduce((total, one) => total + one.callCount(), 0);
          counts.push([sum, port.replica.status().commit]);
          return stage.clock.sleep(taskMs);
        };
        for (const { cluster } of all) cluster.schedule("sweep", { everyMs }, task);
        while (counts.length < 6) {
          await stage.clock.sleep(4000);
          if (everyMs === DAY_MS) await operator.schedules.run("sweep");
        }
        await stage.clock.sleep(2000);
        costs.push(counts[5]?.map((count, at) => (count - (counts[1]?.[at] ?? 0)) / 4) ?? []);
        await Promise.all(all.map(({ cluster }) => cluster.close()));
      });
    }
    const [[writes = 0, entries = 0] = [], [writesOfMany, entriesOfMany = 0] = []] = costs;
    assert.deepEqual([writes, writesOfMany], everyMs === DAY_MS ? [5, 5] : [4, 4]);
    assert.ok(entriesOfMany <= entries + 1, `${entriesOfMany} entries against ${entries}`);
    // One check follows the run, and one report of each member.
    if (taskMs === 0) assert.equal(entriesOfMany, writes + 4);
  });
}

test("with missed none, a clock that was ahead for a moment doesn't silence a schedule", () =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const { cluster, runs, task, wall } = processOn(stage, port, 0);
    cluster.schedule("sweep", { everyMs: 60_000 }, task, { missed: "none" });
    await stage.clock.sleep(58_000);
    wall.aheadMs = DAY_MS + 30_000;
    await stage.clock.sleep(4000);
    wall.aheadMs = 0;
    await stage.clock.sleep(60_000);
    assert.deepEqual(runs, [60_000, 120_000]);
    await cluster.close();
  }));

test("a process whose lease has ended unnoticed doesn't begin a run", (t) =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const { cluster } = processOn(stage, port, 0);
    const execute = port.store.execute.bind(port.store);
    let lost: number | undefined;
    // The lease ends while the write that begins the run is on its way.
    t.mock.method(port.store, "execute", async (...call: Parameters<typeof execute>) => {
      const [put] = call[0].kind === "txn" ? (call[0].success ?? []) : [];
      const text = put?.kind === "put" ? String.fromCharCode(...(put.value ?? [])) : "";
      const [, token, lease] = /"token":(\d+),"lease":"(\w+)"/.exec(text) ?? [];
      if (lost === undefined && lease !== undefined) {
        lost = Number(token);
        await execute({ kind: "lease-revoke", id: BigInt(`0x${lease}`) });
      }
      return await execute(...call);
    });
    const attempts: [attempt: number, hasLostLease: boolean][] = [];

    cluster.schedule("sweep", EVERY, ({ attempt, token }) => {
      attempts.push([attempt, token === lost]);
    });
    await stage.clock.sleep(19_000);

    assert.notEqual(lost, undefined);
    assert.deepEqual(attempts, [[1, false]]);
    await cluster.close();
  }));

test("processes that disagree on the next time don't overwrite each other", () =>
  withMembers(async (stage) => {
    const [one, two] = await stage.startAll();
    const nextRun = (after: Date) => (+after < 60_000 ? new Date(60_000) : null);
    const all = [processOn(stage, one.port, 0), processOn(stage, two.port, 120_000)];
    for (const { cluster, task } of all) {
      cluster.schedule("launch", { nextRun }, task, { missed: "none" });
      await stage.clock.sleep(5000);
    }
    const { revision } = one.port.store.local;
    await stage.clock.sleep(20_000);
    assert.equal(one.port.store.local.revision, revision);
    await Promise.all(all.map(({ cluster }) => cluster.close()));
  }));

test("a full store keeps a schedule and its longest error, and an operator starts a run", () =>
  withMembers(async (stage) => {
    stage.quotas.set(1, 1000);
    const [{ cluster }] = await stage.startAll();
    await cluster.kv.put("k0", "x".repeat(934));
    await assert.rejects(cluster.kv.put("a", ""), { reason: "no-space" });
    const attempts: number[] = [];
    const task = ({ attempt }: ScheduledRun) => {
      if (attempts.push(attempt) < 3) throw new Error("\u0001€".repeat(1000));
    };
    cluster.schedule("report", { everyMs: DAY_MS }, task, { attempts: 2, retryMs: 3_600_000 });
    assert.equal(await cluster.schedules.run("other"), false);
    const states: unknown[] = [];
    for (let nth = 0; nth < 3; nth++) {
      await stage.clock.sleep(1000);
      assert.equal(await cluster.schedules.run("report"), true);
      // After a failure, the process first waits for another one to step in.
      await stage.clock.sleep(2000);
      const [{ run, last, nextAt, error } = assert.fail()] = await cluster.schedules.list();
      states.push([
        run?.attempts,
        last?.hasFailed,
        nextAt,
        error?.message.match(/(?<=.)…(?=.)/)?.[0],
      ]);
    }
    assert.deepEqual(attempts, [1, 2, 1]);
    assert.deepEqual(states, [
      [1, undefined, DAY_MS, "…"],
      [undefined, true, DAY_MS, "…"],
      [undefined, false, DAY_MS, "…"],
    ]);
    await cluster.close();
  }));

test("overload-5 runs that have failed together don't try again together", () =>
  withMembers(async (stage) => {
    const [{ cluster }] = await stage.startAll();
    const task = () => assert.fail("The database is down");
    for (let nth = 0; nth < 20; nth++) {
      cluster.schedule(`report ${nth}`, EVERY, task, { retryMs: 60_000 });
    }
    await stage.clock.sleep(15_000);

    const all = await cluster.schedules.list();
    const pauses = all.map(({ run, error }) => Number(run?.retryAt) - Number(error?.at));
    const [shortest, longest] = [Math.min(...pauses), Math.max(...pauses)];
    assert.ok(shortest >= 60_000 && longest <= 120_000, pauses.join());
    assert.ok(longest - shortest > 30_000, pauses.join());
    await cluster.close();
  }));

test("a rule that throws for the time after a run writes nothing until it can answer", () =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const all = [0, 1].map((nth) => processOn(stage, port, 0, nth));
    const times = [10_000];
    const nextRun = (after: Date) =>
      new Date(times.find((at) => at > +after) ?? assert.fail("The calendar has ended"));
    for (const { cluster, task } of all) cluster.schedule("payday", { nextRun }, task);
    await stage.clock.sleep(20_000);
    const { revision } = port.store.local;
    await stage.clock.sleep(30_000);
    assert.equal(port.store.local.revision, revision);

    times.push(DAY_MS);
    await stage.clock.sleep(10_000);
    const runs = all.flatMap((one) => one.runs);
    assert.deepEqual(runs, [10_000]);
    await Promise.all(all.map(({ cluster }) => cluster.close()));
  }));

test("a task doesn't start if its host has slept beyond the lease while the run was being stored", (t) =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const { cluster, wall } = processOn(stage, port, 0);
    const execute = port.store.execute.bind(port.store);
    t.mock.method(port.store, "execute", async (...call: Parameters<typeof execute>) => {
      const response = await execute(...call);
      // Only the wall clock shows that a host has slept, so no timer fires.
      if ((await cluster.schedules.list())[0]?.state === "running") wall.aheadMs = 60_000;
      return response;
    });
    const wereHeld: boolean[] = [];

    cluster.schedule("sweep", EVERY, ({ signal }) => wereHeld.push(!signal.aborted));
    await stage.clock.sleep(40_000);

    assert.deepEqual([wall.aheadMs, new Set(wereHeld)], [60_000, new Set([true])]);
    await cluster.close();
  }));
