/** The history and the log of members follow the size of their data. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, Store } from "@holdfast/kv";
import { machine } from "@holdfast/library";
import { HistoryLimit } from "../src/space/history-limit.ts";
import { DataLogLimit, LOG_BYTES_MIN, PACKED_LOG_BYTES } from "../src/state/log-limit.ts";
import { collect, withKeys } from "./keys-scene.ts";
import { withMembers } from "./member-scene.ts";

const VALUE = new Uint8Array(500_000);

test("the log stays short while a small state is overwritten", () =>
  withMembers(async (stage) => {
    const slot = machine({
      state: () => ({ bytes: 0 }),
      commands: { set: (state, value: Uint8Array) => (state.bytes = value.length) },
    });
    const members = await stage.startAll(slot);
    const { cluster } = members[0];
    const assertShort = async (): Promise<void> => {
      await stage.clock.sleep(100);
      for (const { replica } of members) {
        const { lastIndex, snapshotIndex } = replica.status();
        assert.ok(lastIndex - snapshotIndex < 8, `snapshot ${snapshotIndex} of ${lastIndex}`);
      }
    };

    for (let nth = 0; nth < 10; nth++) await cluster.do.set(VALUE);
    await assertShort();
  }));

test("the log may outweigh four times the state, and a large store with its history", () => {
  const store = new Store();
  const limit = new DataLogLimit({ store, isPacking: false });
  assert.equal(limit.bytesMax(0), LOG_BYTES_MIN);
  assert.equal(limit.bytesMax(5e6), 20e6);

  for (let nth = 0; nth < 20; nth++)
    store.apply({ kind: "put", key: VALUE.slice(-1), value: VALUE }, 0);
  limit.noteSnapshot();

  assert.equal(Math.round(limit.bytesMax(11e6) / 1e6), 14);
});

test("the log of a store with packs doesn't grow with the store, nor with its garbage", () => {
  const store = { dataBytes: 1e9, snapshotBytes: 1e9, packedBytes: 1.5e9 };
  const limit = new DataLogLimit({ store: { sizes: store }, isPacking: true });

  assert.equal(limit.bytesMax(1.5e9), PACKED_LOG_BYTES);
  assert.equal(limit.bytesMax(1.5e9 + 1e6), PACKED_LOG_BYTES + 4e6);
});

test("defragmenting frees the garbage in packs that a checkpoint would keep", () =>
  withMembers(async (stage) => {
    stage.packSizes = { thresholdBytes: 1, packBytes: 10_000 };
    const [{ cluster, replica, port }] = await stage.startAll();
    for (let nth = 0; nth < 100; nth++) await cluster.kv.put(`${nth}`, VALUE.subarray(0, 1000));
    await replica.snapshot();
    for (let nth = 0; nth < 100; nth += 4) await cluster.kv.delete(`${nth}`);
    await port.store.execute({ kind: "compact", revision: port.store.local.revision });
    await replica.snapshot();
    await cluster.kv.put("last", "");
    await replica.snapshot();
    assert.ok(stage.bytesIn(1, ".pack") > 100_000);

    await port.store.defragment({});

    assert.ok(stage.bytesIn(1, ".pack") < 82_000, `${stage.bytesIn(1, ".pack")} bytes`);
    await stage.crash(1);
    assert.equal((await stage.start(1)).port.store.local.sizes.keyCount, 76);
  }));

test("defragmenting removes the packs that only the older snapshot of an emptied store has", () =>
  withMembers(async (stage) => {
    stage.packSizes = { thresholdBytes: 10_000, packBytes: 10_000 };
    const [{ cluster, replica, port }] = await stage.startAll();
    for (let nth = 0; nth < 20; nth++) await cluster.kv.put(`k${nth}`, VALUE.subarray(0, 1000));
    await replica.snapshot();
    await cluster.kv.delete({ prefix: "k" });
    await cluster.kv.put("last", "");
    await port.store.execute({ kind: "compact", revision: port.store.local.revision });
    port.store.local.clean(Number.POSITIVE_INFINITY);
    await replica.snapshot();
    assert.ok(stage.bytesIn(1, ".pack") > 0 && !port.store.local.hasPacks);

    await port.store.defragment({});

    assert.equal(stage.bytesIn(1, ".pack"), 0);
  }));

test("the history of one key brings packs, and the status says so even after they are gone", () =>
  withMembers(async (stage) => {
    stage.packSizes = { thresholdBytes: 10_000, packBytes: 10_000 };
    const [{ cluster, replica, port }] = await stage.startAll();
    const usesPacksAfter = async (puts: number) => {
      for (let nth = 0; nth < puts; nth++) await cluster.kv.put("k", VALUE.subarray(0, 1000));
      await replica.snapshot();
      return replica.status().usesPacks;
    };
    assert.deepEqual([await usesPacksAfter(1), await usesPacksAfter(20)], [false, true]);

    await port.store.execute({ kind: "compact", revision: port.store.local.revision });
    await port.store.defragment({});
    await stage.crash(1);
    const again = await stage.start(1);

    assert.deepEqual([stage.bytesIn(1, ".pack"), again.replica.status().usesPacks], [0, true]);
  }));

test("members take turns in the snapshots that keep their logs short", () =>
  withMembers(async (stage) => {
    const members = await stage.startAll();
    const value = VALUE.subarray(0, 100_000);

    for (let nth = 0; nth < 45; nth++) await members[0].cluster.kv.put("k", value);
    await stage.clock.sleep(100);

    const indexes = members.map(({ replica }) => replica.status().snapshotIndex);
    const [first = 0, second = 0, third = 0] = indexes.sort((a, b) => a - b);
    assert.ok(first > 0 && second - first >= 5 && third - second >= 5, `taken at ${indexes}`);
  }));

test("the history may be as large as the data, also just after that was deleted", () => {
  const store = new Store();
  const limit = new HistoryLimit(
    store,
    (dataBytes) => dataBytes,
    () => {},
  );
  const compactions: number[] = [];
  const apply = (command: Command): void => {
    store.apply(command, 0);
    limit.check(async (revision) => compactions.push(revision) > 0);
  };
  for (let key = 1; key <= 6; key++) apply({ kind: "put", key: Uint8Array.of(key), value: VALUE });
  apply({ kind: "compact", revision: store.revision });

  apply({ kind: "delete-range", key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  assert.deepEqual(compactions, []);
  for (let nth = 0; nth < 6; nth++) apply({ kind: "put", key: Uint8Array.of(1), value: VALUE });
  assert.equal(compactions.length, 1);
});

for (const [quotaBytes, historyMb] of [
  [32e6, 8],
  [8e6, 4],
] as const) {
  test(`a server keeps a quarter of its quota as history, or half of a small one: ${historyMb} MB`, () =>
    withMembers(async (stage) => {
      stage.memory = { isServer: true, quotaBytes };
      const all = await stage.startAll();
      const areCompactedAfter = async (puts: number) => {
        for (let nth = 0; nth < puts; nth++) await all[nth % 3]?.cluster.kv.put("key", VALUE);
        await stage.clock.sleep(100);
        return all.map(({ port }) => port.store.local.compactedRevision > 0);
      };

      assert.deepEqual(await areCompactedAfter(2 * historyMb), [false, false, false]);
      assert.deepEqual(await areCompactedAfter(5), [true, true, true]);

      const texts = all.flatMap(({ events }) => events.map(({ text }) => text));
      assert.match(texts.join(), new RegExp(`^compacted .* ${historyMb} MB: .*--history-mb`));
    }));
}

test("a burst over little data is compacted, yet watches and maps get all of it", () =>
  withKeys(async ({ leader, follower, client, stores, sleep }) => {
    const loops: unknown[] = [];
    for (const handle of [leader, follower, client]) {
      loops.push(collect(handle.kv.watch({ prefix: "m/" }), ({ key }) => key.slice(2)));
      loops.push(collect((await handle.map("m")).changes(), ({ key }) => key));
    }
    await sleep(100);
    const keys = Array.from({ length: 50 }, (_, nth) => `k${nth}`);
    const value = JSON.stringify("x".repeat(16_000));
    const written: string[] = [];
    for (let round = 0; round < 14; round++) {
      await leader.kv.txn({ do: keys.map((key) => ({ put: `m/${key}`, value })) });
      written.push(...keys);
    }
    await sleep(100);

    for (const seen of loops) assert.deepEqual(seen, written);
    for (const { liveBytes } of stores.map(({ sizes }) => sizes))
      assert.ok(liveBytes < 8e6, `${liveBytes} bytes are kept`);
    const fromStart = leader.kv.watch({ prefix: "m/" }, { revision: 3 });
    await assert.rejects(fromStart.next(), { reason: "compacted" });
  }));

test("a follower that was away for a moment catches up from the log, so its watch goes on", () =>
  withMembers(async (stage) => {
    // As in `open`.
    stage.config = { trailingBytes: LOG_BYTES_MIN };
    const members = await stage.startAll();
    await members[0].cluster.kv.get("ready");
    const [leader, follower] = ["leader", "follower"].map((role) =>
      members.find(({ replica }) => replica.status().role === role),
    );
    assert.ok(leader !== undefined && follower !== undefined);
    const seen = collect(follower.cluster.kv.watch("k"), ({ revision }) => revision);
    await stage.clock.sleep(100);

    stage.network.isolate(follower.replica.status().id);
    const written: number[] = [];
    for (let nth = 0; nth < 24; nth++) written.push(await leader.cluster.kv.put("k", VALUE));
    await leader.cluster.kv.compact();
    stage.network.heal();

    await follower.cluster.kv.get("other");
    await stage.clock.sleep(100);
    assert.deepEqual(seen, written);
  }));

test("kv.compact forgets the history, and keeps the keys", () =>
  withMembers(async (stage) => {
    const [{ cluster }, other] = await stage.startAll();
    const { kv } = cluster;
    const [first, second, third] = [
      await kv.put("a", "1"),
      await kv.put("a", "2"),
      await kv.put("b", "3"),
    ];
    const changeAt = (revision: number) => other.cluster.kv.watch("a", { revision }).next();

    assert.equal(await kv.compact(second), second);
    assert.equal(await kv.compact(first), first, "that is done already");
    await other.cluster.kv.get("a");
    await assert.rejects(changeAt(first), { reason: "compacted" });
    assert.equal((await changeAt(second)).value?.item?.value, "2");
    assert.equal(await kv.compact(), third);
    assert.equal((await other.cluster.kv.get("a"))?.value, "2");
    await assert.rejects(changeAt(second), { reason: "compacted" });
    await assert.rejects(kv.compact(third + 1), { name: "Refused", message: /future revision/ });
    await assert.rejects(kv.compact(-1), /revision: must be a whole number/);
  }));
