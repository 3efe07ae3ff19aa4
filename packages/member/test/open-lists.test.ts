/** The lists of open failures: long ones, their budget, a full store, and the writes of 0.10. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { MARK_LEASE_MIN } from "@holdfast/kv";
import type { Cluster, ScheduledRun, ScheduleRecord } from "@holdfast/library";
import {
  findBacklog,
  historyKeys,
  NotDone,
  openListKeys,
  RECORD_KEYS,
  readRecord,
  retryAll,
} from "@holdfast/library";
import type { Member } from "../src/create-member.ts";
import { bytesByKind } from "../src/state/growth.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

const PERIOD_MS = 1_000_000;
const KEY = Buffer.concat([RECORD_KEYS.key, Buffer.from("bill")]);

/** The job "bill" fails for `count` times, which are long past, and has no later ones. */
async function outage(stage: MemberScene, count: number) {
  const [{ cluster, port, parts, events }] = await stage.startAll();
  const job = { isDown: true, billed: [] as number[] };
  const times = Array.from({ length: count }, (_, nth) => (nth - count) * PERIOD_MS);
  const [after, next] = [(times[0] ?? 0) - 1, times[0] ?? 0];
  await port.store.execute({ kind: "lease-grant", id: MARK_LEASE_MIN, ttl: 1e9 });
  await write(port, { createdAt: after, after, next, rules: [], runs: 0, failedRuns: 0 });
  const nextRun = (date: Date) => new Date(times.find((at) => at > +date) ?? 1e15);
  const task = ({ dueAt }: ScheduledRun) => {
    assert.ok(!job.isDown);
    job.billed.push(+dueAt);
  };
  const fail = async () => {
    cluster.schedule("bill", { nextRun }, task, { attempts: 1, missed: "all" });
    while ((await statusOf(cluster))?.runs !== count) await stage.clock.sleep(1000);
    job.isDown = false;
  };
  return { cluster, port, store: parts.store.store, events, job, times, fail };
}

async function write({ store }: Member, record: ScheduleRecord): Promise<void> {
  const value = Buffer.from(JSON.stringify(record));
  await store.execute({ kind: "put", key: KEY, value, lease: MARK_LEASE_MIN });
}

const statusOf = async ({ schedules }: Pick<Cluster, "schedules">) => (await schedules.list())[0];
const openOf = async (cluster: Pick<Cluster, "schedules">) =>
  (await statusOf(cluster))?.openFailures;

/** Fills the budget with the list of the record with this id, and returns the number of times. */
async function fillBudget({ store }: Member, id: number, first: number): Promise<number> {
  const steps = ",1000".repeat(190);
  for (let nth = 0; nth < 1800; nth += 100) {
    const success = Array.from({ length: 100 }, (_, at) => {
      const start = first + (nth + at) * 200_000;
      const bound = (BigInt(start + 190_000) + 2n ** 53n).toString(36).padStart(11, "0");
      const key = Buffer.concat([openListKeys(id).key, Buffer.from(bound)]);
      return {
        kind: "put",
        key,
        value: Buffer.from(`[${start}${steps}]`),
        lease: MARK_LEASE_MIN,
      } as const;
    });
    await store.execute({ kind: "txn", success });
  }
  return 1800 * 191;
}

test("schedules-13 300 failures in a full store stay open, and each runs once, newest first", () =>
  withMembers(async (stage) => {
    stage.quotas.set(1, 1000);
    const { cluster, port, store, job, times, fail } = await outage(stage, 300);
    await cluster.kv.put("k0", "x".repeat(934));
    await fail();
    assert.equal(await openOf(cluster), 300);
    assert.ok(bytesByKind(store).locks < 1200);
    const shown = (await cluster.schedules.history("bill")).map(({ dueAt }) => dueAt);
    assert.deepEqual(shown, times.slice(-240).reverse());

    for (const dueAt of times.toReversed()) {
      assert.equal(await cluster.schedules.retry("bill"), dueAt);
      while (job.billed.at(-1) !== dueAt || (await statusOf(cluster))?.run)
        await stage.clock.sleep(20);
    }

    assert.deepEqual([job.billed, await openOf(cluster)], [times.toReversed(), undefined]);
    // The row of its failure is still there, but the row of its success isn't.
    await assert.rejects(cluster.schedules.retry("bill", { dueAt: times.at(-1) }), /has succeeded/);
    const { id } = await readRecord(port.store, "bill", {});
    assert.equal((await port.store.range(openListKeys(id))).count, 0);
    await cluster.close();
  }));

test("schedules-12 list reads no rows, and retry --all and remove reach failures without one", (t) =>
  withMembers(async (stage) => {
    const { cluster, port, store, job, times, fail } = await outage(stage, 60);
    await fail();
    const reads = t.mock.method(port.store, "range");
    assert.equal(await openOf(cluster), 60);
    assert.equal(reads.mock.callCount(), 2, "the records, and the removed ones");

    const backlog = await findBacklog(port.store, { since: times[5] }, {});
    const platform = { store: port.store, clock: stage.clock, date: () => 1e6 };
    let succeeded = 0;
    for await (const progress of retryAll(platform, backlog, {})) ({ succeeded } = progress);

    assert.deepEqual([succeeded, job.billed, await openOf(cluster)], [55, times.slice(5), 5]);
    await cluster.schedules.remove("bill");
    assert.equal(store.sizes.optionalBytes, 0);
    await cluster.close();
  }));

test("schedules-12 a dismissal by 0.10 counts, also once its row is gone", () =>
  withMembers(async (stage) => {
    const { cluster, port, times, fail } = await outage(stage, 3);
    await fail();
    const { record = assert.fail(), id } = await readRecord(port.store, "bill", {});
    const [{ key, value, lease } = assert.fail()] = (
      await port.store.range(historyKeys(id))
    ).kvs.slice(1);
    const row = { ...JSON.parse(Buffer.from(value).toString()), dismissedAt: 1 };
    await port.store.execute({ kind: "put", key, lease, value: Buffer.from(JSON.stringify(row)) });
    await write(port, { ...record, retries: undefined });
    assert.equal(await openOf(cluster), 2);

    await cluster.schedules.run("bill");
    await stage.clock.sleep(5000);
    await port.store.execute({ kind: "delete-range", ...historyKeys(id) });

    const rest = times.filter((dueAt) => dueAt !== row.dueAt);
    assert.deepEqual([await openOf(cluster), await cluster.schedules.dismiss("bill")], [2, rest]);
    await cluster.close();
  }));

test("schedules-13 beyond 2 MB a failure is counted and logged, and a dismissal makes space", () =>
  withMembers(async (stage) => {
    const { cluster, port, store, events, fail } = await outage(stage, 2);
    const { record = assert.fail(), id } = await readRecord(port.store, "bill", {});
    const count = await fillBudget(port, id, -1e12);
    await write(port, { ...record, open: { count, newest: 0, seen: 0 } });

    await fail();

    const { openFailures, lostFailures } = (await statusOf(cluster)) ?? {};
    assert.deepEqual([openFailures, lostFailures], [count, 2]);
    assert.match(events.map(({ text }) => text).join(), /no space to keep schedule "bill"/);
    assert.ok(
      count > 100_000 && store.sizes.optionalBytes < 2e6,
      `${store.sizes.optionalBytes} bytes`,
    );
    assert.equal((await cluster.schedules.dismiss("bill")).length, count + 2);
    assert.deepEqual(
      [await openOf(cluster), (await statusOf(cluster))?.lostFailures],
      [undefined, undefined],
    );
    assert.ok(store.sizes.optionalBytes < 1000);
    await cluster.close();
  }));

test("schedules-13 the list of a schedule that 0.10 has removed gives way", () =>
  withMembers(async (stage) => {
    const { cluster, port, store, fail } = await outage(stage, 2);
    await fillBudget(port, 999_999, 0);

    await fail();

    assert.deepEqual([await openOf(cluster), store.sizes.optionalBytes < 1000], [2, true]);
    await cluster.close();
  }));

test("schedules-13 a run ends even if a member has no space for the list", (t) =>
  withMembers(async (stage) => {
    const { cluster, port, fail } = await outage(stage, 2);
    const execute = port.store.execute.bind(port.store);
    t.mock.method(port.store, "execute", async (...call: Parameters<typeof execute>) => {
      const [command] = call;
      const puts = command.kind === "txn" && command.success?.filter(({ kind }) => kind === "put");
      if (puts && puts.length > 1) throw new NotDone("no-space", "No space");
      return execute(...call);
    });

    await fail();

    assert.equal((await statusOf(cluster))?.lostFailures, 2);
    await cluster.close();
  }));
