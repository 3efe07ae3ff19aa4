/**
 * The limits of docs/reference/limits.md that seeds don't reach, at their default sizes. Three
 * members with a machine make the calls themselves, on the leader and on a follower.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesOf, nextVersion } from "@holdfast/library";
import { budgetFor } from "../src/index.ts";
import { KEYS, withCached } from "./cache-scene.ts";
import { withClients } from "./client-scene.ts";
import { withMembers } from "./member-scene.ts";
import { counter, nested, startThree, zeros } from "./three-scene.ts";

const MIB = 1 << 20;
const DAY_MS = 86_400_000;
const TOO_LARGE = { name: "NotDone", reason: "too-large" };
const NO_SPACE = { name: "NotDone", reason: "no-space" };
const BAD_VALUE = { name: "ValueError" };
const FAILED = { code: "COMMAND_FAILED", message: /result/ };
const BAD_TTL = { message: /ttlMs/ };

type Handle = Awaited<ReturnType<typeof startThree>>["leader"]["cluster"];
type Bound = [
  call: (cluster: Handle, size: number) => unknown,
  within: number,
  beyond: number,
  error: object,
];

const BOUNDS: Record<string, Bound> = {
  "size of a command": [(one, size) => one.do.take(zeros(size)), 8 * MIB - 200, 8 * MIB, TOO_LARGE],
  "size of a put": [
    ({ kv }, size) => kv.put("key", zeros(size)),
    8 * MIB - 200,
    8 * MIB,
    TOO_LARGE,
  ],
  "size of a transaction": [
    ({ kv }, size) => kv.txn({ do: ["a", "b"].map((put) => ({ put, value: zeros(size) })) }),
    1000,
    4 * MIB,
    TOO_LARGE,
  ],
  "size of a result": [(one, size) => one.do.give(size), MIB - 20, MIB + 1, FAILED],
  "nesting of an input": [(one, levels) => one.do.take(nested(levels)), 499, 500, BAD_VALUE],
  "nesting of a result": [(one, levels) => one.do.nest(levels), 499, 500, FAILED],
  "TTL of a key": [
    ({ kv }, ttlMs) => kv.put("key", "", { ttlMs }),
    3650 * DAY_MS,
    3654 * DAY_MS,
    BAD_TTL,
  ],
  "shortest lease": [(one, ttlMs) => one.lock("name", () => {}, { ttlMs }), 5000, 4999, BAD_TTL],
  "longest lease": [
    (one, ttlMs) => one.lock("name", () => {}, { ttlMs }),
    DAY_MS,
    DAY_MS + 1,
    BAD_TTL,
  ],
};

for (const [name, [call, within, beyond, error]] of Object.entries(BOUNDS)) {
  test(`only a call beyond the limit fails: ${name}`, () =>
    withMembers(async (stage) => {
      const { callers, follower } = await startThree(stage);
      for (const { cluster } of callers) {
        const failing = assert.rejects(async () => call(cluster, beyond), error);
        await Promise.all([failing, cluster.do.take(0)]);
      }
      assert.equal(await follower.cluster.ask.runs(), 2);
      await call(follower.cluster, within);
    }));
}

test("without a majority, a call and a release end after five seconds, and peek stays stale", () =>
  withMembers(async (stage) => {
    const { leader, follower } = await startThree(stage);
    const { cluster, replica, port } = follower;
    await cluster.do.take(0);
    const lease = await cluster.lock("name", { ttlMs: 60_000 });
    const { id } = replica.status();
    stage.network.filter = (from, to) => from !== id && to !== id;
    await leader.cluster.do.take(0);
    const began = stage.clock.now();
    const calls = [
      cluster.do.take(0),
      cluster.ask.runs(),
      cluster.kv.put("a", ""),
      cluster.kv.get("a"),
    ];
    const ends = [
      ...calls.map((call) => assert.rejects(call, { name: /NotDone|Unknown/ })),
      lease.release(),
    ];

    const times = await Promise.all(ends.map((end) => end.then(() => stage.clock.now() - began)));

    for (const ms of times) assert.ok(ms > 4900 && ms < 5100, `${times}`);
    assert.equal(port.application.peek("runs", undefined), 1);
  }));

test("a result over 64 KiB is unknown to a member that gets a snapshot instead of its entry", () =>
  withMembers(async (stage) => {
    stage.config = { trailingBytes: 0 };
    stage.options = { snapshotsKept: 1 };
    const { leader, follower } = await startThree(stage);
    await follower.cluster.do.take(0);
    const { id } = follower.replica.status();
    stage.network.filter = (_from, to) => to !== id;
    const outcomes = [65_000, 66_000].map((bytes) =>
      follower.cluster
        .with({ timeoutMs: 60_000 })
        .do.give(bytes)
        .then(
          ({ length }) => length,
          ({ name }) => name,
        ),
    );
    await stage.clock.sleep(5000);
    await leader.replica.snapshot();
    await stage.clock.sleep(1000);
    stage.network.filter = () => true;

    assert.deepEqual(await Promise.all(outcomes), [65_000, "Unknown"]);
    assert.equal(await follower.cluster.ask.runs(), 3);
  }));

test("commands beyond the leader's uncommitted bytes wait, and run in order", () =>
  withMembers(async (stage) => {
    stage.config = { uncommittedBytesMax: 4000, commandBytesMax: 2000 };
    let runs = 0;
    for (const { cluster } of (await startThree(stage)).callers) {
      const calls = Array.from({ length: 20 }, () => cluster.do.take(zeros(1000)));
      assert.deepEqual(
        await Promise.all(calls),
        calls.map(() => ++runs),
      );
    }
  }));

test("a watch that isn't read ends, and unread changes of a map keep the last of each key", () =>
  withMembers(async (stage) => {
    for (const id of stage.voters) stage.quotas.set(id, 16e6);
    const { follower } = await startThree(stage);
    const { kv } = follower.cluster;
    const map = await follower.cluster.map<string>("map");
    const [watch, changes] = [kv.watch({ prefix: "map/" }), map.changes()[Symbol.asyncIterator]()];
    await Promise.all([watch.next(), changes.next(), map.set("key", "first")]);
    const values = Array.from({ length: 18 }, (_, nth) => `${nth}`.padEnd(MIB));

    for (const value of [...values, "last"]) await map.set("key", value);
    await stage.clock.sleep(3000);

    let count = 0;
    while ((await changes.next()).value.value !== "last") count++;
    assert.ok(count <= 8, "more than 8 MiB of changes were kept");
    const readAll = async () => {
      for (const _value of values) await watch.next();
    };
    await assert.rejects(readAll(), { name: "NotDone", reason: "compacted" });
  }));

test("a response beyond its limit fails a transaction, whose write is applied all the same", () =>
  withMembers(async (stage) => {
    for (const id of stage.voters) stage.quotas.set(id, 16e6);
    const { leader, callers } = await startThree(stage);
    await leader.cluster.kv.put("large", zeros(MIB));
    const reads = Array.from({ length: 17 }, () => ({ list: "large" }));
    for (const [nth, { cluster }] of callers.entries()) {
      await assert.rejects(cluster.kv.txn({ do: reads }), TOO_LARGE);
      const writing = cluster.kv.txn({ do: [{ put: "key", value: `${nth}` }, ...reads] });
      await assert.rejects(writing, { name: "Unknown" });
      assert.equal((await cluster.kv.get("key"))?.value, `${nth}`);
    }
  }));

test("a full store still serves commands, renewals and accounts, and counts the larger branch", () =>
  withMembers(async (stage) => {
    stage.quotas.set(3, 10_000);
    const { leader, callers } = await startThree(stage);
    await leader.cluster.kv.put("data", zeros(9900));
    for (const [nth, { cluster, port }] of callers.entries()) {
      const put = { put: "more", value: zeros(100) };
      await cluster.do.take(zeros(20_000));
      await assert.rejects(cluster.kv.txn({ do: [{ delete: "data" }, put] }), NO_SPACE);
      await assert.rejects(cluster.kv.txn({ do: [], else: [put] }), NO_SPACE);
      assert.equal(
        (await port.store.execute({ kind: "role-add", name: `${nth}` })).kind,
        "role-add",
      );
      const lease = await cluster.lock("name", { ttlMs: 5000 });
      await stage.clock.sleep(12_000);
      assert.equal(lease.signal.aborted, false);
      await lease.release();
    }
  }));

test("puts that copy over 32 MB of stored values at once are refused as overloaded", () =>
  withMembers(async (stage) => {
    for (const id of stage.voters) stage.quotas.set(id, 1e9);
    const { cluster, port } = (await startThree(stage)).follower;
    await cluster.kv.put("key", zeros(1e6));
    // The puts stay in flight, and no member has to copy the values.
    stage.network.filter = () => false;
    const put = { kind: "put", key: bytesOf("key"), value: zeros(0), ignoreValue: true } as const;
    const puts = Array.from({ length: 33 }, () =>
      port.store
        .execute(put)
        .catch(({ reason, message }) => (/ignoreValue/.test(message) ? reason : "admitted")),
    );

    assert.deepEqual((await Promise.all(puts)).slice(30), ["admitted", "overloaded", "overloaded"]);
  }));

test("a timer whose command an upgrade has removed is dropped with a warning", () =>
  withMembers(async (stage) => {
    await (await startThree(stage)).follower.cluster.do.later(20_000);
    const next = nextVersion(counter, { commands: { take: null } });
    await Promise.all(stage.voters.map((id) => stage.close(id)));
    const all = await stage.startAll(next);

    await stage.clock.sleep(30_000);

    for (const { cluster, events, failures } of all) {
      assert.deepEqual([await cluster.ask.runs(), failures], [0, []]);
      assert.match(events.map(({ text }) => text).join(), /timer.*"take"/);
    }
  }));

test("a member that asks for more locks than may enter queues at once gets them in order", () =>
  withMembers(async (stage) => {
    const { cluster } = (await startThree(stage)).follower;
    const calls = Array.from({ length: 300 }, (_, nth) => cluster.lock(`name ${nth}`));
    const tokens = (await Promise.all(calls)).map(({ token }) => token);

    assert.deepEqual(
      tokens,
      tokens.toSorted((one, other) => one - other),
    );
  }));

test("members whose disks were full go on within a minute of getting space, without a restart", () =>
  withMembers(async (stage) => {
    const { all, follower } = await startThree(stage);
    await follower.cluster.do.take(0);
    for (const disk of stage.disks.values()) disk.faults.capacityBytes = disk.usedBytes();
    await assert.rejects(follower.cluster.kv.put("key", zeros(10_000)));
    await stage.clock.sleep(70_000);

    for (const disk of stage.disks.values()) disk.faults.capacityBytes = Number.POSITIVE_INFINITY;

    const calls = all.map(({ cluster }) => cluster.with({ timeoutMs: 60_000 }).do.take(0));
    assert.deepEqual((await Promise.all(calls)).sort(), [2, 3, 4]);
  }));

test("the default quota of a full store rises within seconds when the volumes grow", () =>
  withCached([1, 2, 3], async (all, stage) => {
    let volumeBytes = 2e6;
    const budget = budgetFor({ memoryBytes: 1e9, volumeBytes: () => volumeBytes });
    stage.memory = { budget, memoryQuotaBytes: budget.memoryQuotaBytes };
    for (const id of stage.voters) {
      stage.quotas.set(id, budget.quotaBytes);
      await all.crash(id);
      await all.start(id);
    }
    const { kv } = all.at(1).cluster;
    await kv.put("data", zeros(155_000));
    await assert.rejects(kv.put("more", zeros(10_000)), NO_SPACE);

    volumeBytes *= 2;
    await stage.clock.sleep(10_000);

    await kv.put("more", zeros(10_000));
  }));

test("new reads fail once others have waited five seconds for the disk", () =>
  withCached([1, 2, 3], async (all, { clock }) => {
    const { kv } = all.at(1).cluster;
    all.slowDown(1, 4000);
    const waiting = KEYS.slice(1, 8).map((key) => kv.get(key, { timeoutMs: 60_000 }));
    await clock.sleep(5500);

    await assert.rejects(kv.get("key/10"), { name: "NotDone", reason: "unreadable" });
    await Promise.all(waiting);
  }));

test("a member refuses a client beyond 10,000, and its own calls go on", () =>
  withClients(1, async (stage) => {
    const { all } = await startThree(stage);
    let refused = 0;
    const events = { opened() {}, arriving() {}, received() {}, closed: () => void refused++ };

    for (let nth = 0; nth <= 10_000; nth++) stage.dial("host1:1", events);
    await stage.clock.sleep(20);

    assert.deepEqual([refused, await all[0].cluster.do.take(0)], [1, 1]);
  }));
