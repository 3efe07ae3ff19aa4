/** The histories of schedules on members: their budget, a full store, the log, and version 0.8. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { ClusterHandle, NotDone, RECORD_KEYS, type ScheduledRun } from "@holdfast/library";
import type { Member } from "../src/create-member.ts";
import { bytesByKind } from "../src/state/growth.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

const EVERY = { everyMs: 10_000 };
const HISTORIES = {
  key: Buffer.concat([RECORD_KEYS.key, Buffer.of(255, 255)]),
  rangeEnd: Buffer.concat([RECORD_KEYS.key, Buffer.of(255, 255, 255)]),
};

let processes = 0;

/** A process on a member's port, with its log. */
function processOn({ clock }: MemberScene, port: Member, aheadMs = 0) {
  const [warnings, infos]: [string[], string[]] = [[], []];
  const nth = ++processes;
  let leases = BigInt(nth) * 1_000_003_000n;
  const platform = {
    clock,
    date: () => Math.floor(clock.now()) + aheadMs,
    createController: () => new AbortController(),
    drawLeaseId: () => (leases += 1000n),
    holder: `process ${nth}`,
    observe: ({ text, only }: { text: string; only?: string }) => {
      if (only !== "events") warnings.push(text);
    },
    info: (_: string, text: string) => void infos.push(text),
  };
  const cluster = new ClusterHandle({ port, platform, machine: undefined, close: async () => {} });
  return { cluster, warnings, infos, holder: platform.holder };
}

const rowCount = async ({ store }: Member) =>
  (await store.range({ ...HISTORIES, countOnly: true })).count;

test("schedules-10 many histories share one budget, and their failures stay longest", () =>
  withMembers(async (stage) => {
    const [{ cluster, port }] = await stage.startAll();
    const names = Array.from({ length: 400 }, (_, nth) => `tenant ${nth}`);
    const task = ({ dueAt }: ScheduledRun) =>
      assert.ok(+dueAt > 20_000 || stage.clock.now() > 30_000);
    for (const name of names) cluster.schedule(name, EVERY, task, { attempts: 1 });
    await stage.clock.sleep(35_000);
    const [first = ""] = names;
    await cluster.schedules.retry(first, { dueAt: 10_000 });
    for (let round = 0; round < 7; round++) {
      await stage.clock.sleep(10_000);
      assert.ok((await rowCount(port)) <= 3200);
    }

    for (const name of names) {
      const rows = await cluster.schedules.history(name);
      const failed = rows.filter(({ outcome }) => outcome === "failed").map(({ dueAt }) => dueAt);
      assert.deepEqual([rows[0]?.dueAt, failed], [100_000, [20_000, 10_000]]);
      assert.ok(rows.length >= 5 && rows.length < 10, `${rows.length} rows`);
    }
    await assert.rejects(cluster.schedules.retry(first, { dueAt: 10_000 }), /has succeeded/);
    await cluster.close();
  }));

test("schedules-10 the budget drops successes and dismissed failures before any open failure", () =>
  withMembers(async (stage) => {
    const [{ cluster, port }] = await stage.startAll();
    const names = Array.from({ length: 150 }, (_, nth) => `tenant ${nth}`);
    const task = ({ dueAt }: ScheduledRun) => assert.ok(+dueAt > 170_000);
    for (const name of names) cluster.schedule(name, EVERY, task, { attempts: 1 });
    await stage.clock.sleep(175_000);
    for (const dueAt of [160_000, 170_000])
      await Promise.all(names.map((name) => cluster.schedules.dismiss(name, { dueAt })));
    await stage.clock.sleep(50_000);

    const counts = (await cluster.schedules.list()).map(({ openFailures }) => openFailures);
    assert.deepEqual(new Set(counts), new Set([15]));
    assert.ok((await rowCount(port)) <= 3000);
    await cluster.close();
  }));

test("a last failure that has no row is counted, and stays dismissed", () =>
  withMembers(async (stage) => {
    const [{ cluster, port }] = await stage.startAll();
    cluster.schedule("bill", EVERY, () => assert.fail(), { attempts: 1 });
    await stage.clock.sleep(15_000);
    const open = async () => (await cluster.schedules.list())[0]?.openFailures;
    await port.store.execute({ kind: "delete-range", ...HISTORIES });
    assert.equal(await open(), 1);
    assert.deepEqual(await cluster.schedules.dismiss("bill"), [10_000]);
    assert.equal(await open(), undefined);
    await cluster.close();
  }));

test("a history takes none of the quota, grows in a full store, and is deleted with its record", () =>
  withMembers(async (stage) => {
    stage.quotas.set(1, 1000);
    const [{ cluster, port, parts }] = await stage.startAll();
    await cluster.kv.put("k0", "x".repeat(934));
    const stop = new AbortController();
    const task = () => assert.fail("€".repeat(1000));
    cluster.schedule("report", EVERY, task, { attempts: 1, signal: stop.signal });
    await stage.clock.sleep(405_000);
    stop.abort();

    assert.equal((await cluster.schedules.history("report")).length, 40);
    const { locks, data } = bytesByKind(parts.store.store);
    assert.ok(data === 1000 && locks < 1200, `${data} bytes of data, and ${locks} of locks`);
    // These make the record too large for a lock, unless its error is cut.
    for (const { dueAt } of (await cluster.schedules.history("report")).slice(0, 20))
      await cluster.schedules.retry("report", { dueAt });
    const worker = processOn(stage, port);
    worker.cluster.schedule("report", EVERY, task, { attempts: 2, retryMs: 0 });
    await stage.clock.sleep(60_000);
    await worker.cluster.close();
    const rows = await cluster.schedules.history("report");
    assert.equal(rows.filter(({ isRetry, attempts }) => isRetry && attempts === 2).length, 20);
    await cluster.schedules.remove("report");
    assert.deepEqual([await rowCount(port), bytesByKind(parts.store.store).locks], [0, 0]);
    await cluster.close();
  }));

test("if a member has no space for a row, the history gives way and the run ends", (t) =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const { cluster, warnings } = processOn(stage, port);
    let runs = 0;
    cluster.schedule("report", EVERY, () => runs++);
    await stage.clock.sleep(25_000);
    const execute = port.store.execute.bind(port.store);
    t.mock.method(port.store, "execute", async (...call: Parameters<typeof execute>) => {
      const [command] = call;
      const puts = command.kind === "txn" && command.success?.filter(({ kind }) => kind === "put");
      if (puts && puts.length > 1) throw new NotDone("no-space", "No space");
      return execute(...call);
    });
    await stage.clock.sleep(10_000);

    const times = (await cluster.schedules.history("report")).map(({ dueAt }) => dueAt);
    assert.deepEqual([runs, times, await rowCount(port), warnings], [3, [30_000], 0, []]);
    await cluster.close();
  }));

test("a failure that version 0.8 has left can be retried, and stays in the history", () =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const { cluster } = processOn(stage, port);
    const last = { dueAt: -5000, endedAt: -4000, attempts: 5, hasFailed: true, holder: "old" };
    const error = { at: -4000, message: "No tax rate" };
    const record = { createdAt: -9e9, after: -5000, next: null, rules: [], runs: 9, failedRuns: 1 };
    const value = Buffer.from(JSON.stringify({ ...record, last, error }));
    const key = Buffer.concat([RECORD_KEYS.key, Buffer.from("bill")]);
    await port.store.execute({ kind: "put", key, value });
    const { hasFailed, ...known } = last;
    const row = { ...known, outcome: "failed", beganAt: null, error: "No tax rate" };
    assert.deepEqual(await cluster.schedules.history("bill"), [row]);

    const times: number[] = [];
    cluster.schedule("bill", EVERY, ({ dueAt }) => times.push(+dueAt));
    await stage.clock.sleep(25_000);
    assert.deepEqual((await cluster.schedules.history("bill")).at(-1), row);
    await cluster.schedules.retry("bill");
    await stage.clock.sleep(1000);
    assert.deepEqual(times, [10_000, 20_000, -5000]);
    await cluster.close();
  }));

test("a time that has failed under a wrong clock can't be retried after its repeated run", () =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const [wrong, { cluster }] = [processOn(stage, port, 100_000), processOn(stage, port)];
    wrong.cluster.schedule("bill", EVERY, () => assert.fail(), { attempts: 1 });
    await stage.clock.sleep(15_000);
    await wrong.cluster.close();
    cluster.schedule("bill", EVERY, () => {});
    assert.deepEqual(await cluster.schedules.repair(), ["bill"]);
    await stage.clock.sleep(450_000);
    await assert.rejects(cluster.schedules.retry("bill"), /no failed run/);
    await cluster.close();
  }));

test("nor can a time whose run has failed after the repair, and has then succeeded on time", () =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const [wrong, { cluster }] = [processOn(stage, port, 100_000), processOn(stage, port)];
    const fail = () => stage.clock.sleep(4000).then(() => assert.fail());
    wrong.cluster.schedule("bill", EVERY, fail, { attempts: 1 });
    await stage.clock.sleep(12_000);
    assert.deepEqual(await cluster.schedules.repair(), ["bill"]);
    await cluster.schedules.pause("bill");
    await stage.clock.sleep(4000);
    await wrong.cluster.close();
    const [{ dueAt, outcome } = assert.fail()] = await cluster.schedules.history("bill");
    assert.deepEqual([dueAt, outcome], [110_000, "failed"]);

    cluster.schedule("bill", EVERY, () => {});
    await cluster.schedules.resume("bill");
    await stage.clock.sleep(450_000);
    await assert.rejects(cluster.schedules.retry("bill", { dueAt }), /has succeeded/);
    await cluster.close();
  }));

test("the log tells of skipped times as it notices them, for ten schedules in a minute", () =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const [before, after] = [processOn(stage, port), processOn(stage, port)];
    const declare = ({ cluster }: typeof before) => {
      for (let nth = 0; nth < 15; nth++)
        cluster.schedule(`remind ${nth}`, { everyMs: 100_000 }, () => {}, { missed: "none" });
    };
    declare(before);
    await stage.clock.sleep(5000);
    await before.cluster.close();
    await stage.clock.sleep(100_000);
    declare(after);
    await stage.clock.sleep(5000);

    assert.equal(after.infos.length, 10);
    assert.match(
      `${after.infos[0]}`,
      /^leaves out the missed time 1970-01-01T00:01:40.000Z of .*"remind/,
    );
    assert.match(`${after.infos[9]}`, /others aren't logged for a minute$/);
    await stage.clock.sleep(100_000);
    assert.deepEqual([after.infos.length, before.infos, after.warnings], [10, [], []]);

    after.cluster.schedule("slow", { everyMs: 1000 }, () => stage.clock.sleep(3500));
    await stage.clock.sleep(55_000);
    assert.match(
      after.infos.slice(10).join("\n"),
      /^leaves out the missed times from .* "slow".*$/,
    );
    await after.cluster.close();
  }));

test("the second interruption without close is logged before the task begins again", () =>
  withMembers(async (stage) => {
    const [{ port }] = await stage.startAll();
    const logged: string[] = [];
    const holders: string[] = [];
    const lockKeys = { key: Buffer.from("resize/"), rangeEnd: Buffer.from("resize0") };
    for (const [nth, end] of ["close", "close", "loss", "loss", "close", "close"].entries()) {
      const { cluster, warnings, holder } = processOn(stage, port);
      let stopped: Promise<unknown> | undefined;
      cluster.schedule("resize", EVERY, ({ signal }) => {
        logged.push(warnings.join());
        stopped = once(signal, "abort");
        return new Promise((_, reject) =>
          signal.addEventListener("abort", () => reject(signal.reason)),
        );
      });
      while (logged.length === nth) await stage.clock.sleep(500);
      if (end === "loss")
        await Promise.all([stopped, port.store.execute({ kind: "delete-range", ...lockKeys })]);
      await cluster.close();
      holders.push(holder);
    }
    assert.deepEqual(logged.toSpliced(4, 1), ["", "", "", "", ""]);
    assert.match(
      `${logged[4]}`,
      RegExp(`"resize" .* interrupted 2 times, last on "${holders[3]}".* jobs pause`),
    );
  }));
