/** Values that no member has any more, in large writes and in a store below the cache. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { PACK_SIZES } from "@holdfast/kv";
import { packSizesFor } from "../src/state/packing.ts";
import { bytes, KEYS, problemsOf, swap, valueAt, withCached } from "./cache-scene.ts";

const UNREADABLE = { name: "NotDone", reason: "unreadable" };
/** Together they exceed what a member reads ahead for a write. */
const LARGE = Array.from({ length: 5 }, (_, nth) => `key/0${nth}`);

test("cache-9 a write that copies a lost value is refused, however much else it copies", () =>
  withCached([1], async (all) => {
    const { cluster, port, failures } = all.at(1);
    for (const key of LARGE) await cluster.kv.put(key, "x".repeat(1e6));
    await all.save();
    all.damage(1, "key/12");
    const success = [...LARGE, "key/12"].map(
      (key) => ({ kind: "put", key: bytes(key), ignoreValue: true }) as const,
    );

    await assert.rejects(port.store.execute({ kind: "txn", success }), UNREADABLE);

    assert.equal(
      (await port.store.execute({ kind: "txn", success: success.slice(0, 5) })).kind,
      "txn",
    );
    assert.deepEqual(failures, []);
  }));

test("cache-5 a large response is given up for a lost value, also if the rest of it is in memory", () =>
  withCached([1, 2, 3], async (all, { clock }) => {
    const { cluster, port } = all.at(1);
    for (const id of [1, 2, 3]) all.damage(id, "key/12");
    await cluster.kv.put("new", "x".repeat(50_000));
    const inner = Array(100).fill({ kind: "range", key: bytes("new") });
    const last = { kind: "put", key: bytes("key/12"), prevKv: true } as const;

    const write = port.store.execute({ kind: "txn", success: [...inner, last] });
    const ended = write.catch(() => {});
    await clock.sleep(60_000);
    await ended;

    for (const { failures } of all.running.values()) assert.deepEqual(failures, []);
    assert.equal((await cluster.kv.get("key/12"))?.value, "");
  }));

test("cache-9 a value no longer counts as lost once the leader's snapshot has brought it back", () =>
  withCached([1, 2, 3], async (all, { clock, network }) => {
    const away = (all.at(1).replica.status().leader % 3) + 1;
    const others = [1, 2, 3].filter((id) => id !== away);
    const member = all.at(away);
    all.damage(away, "key/12");
    all.isCutOff = true;
    await assert.rejects(member.cluster.kv.get("key/12"), UNREADABLE);
    assert.match(problemsOf(member), /can't read the value of "key\/12"/);
    network.isolate(away);
    for (let nth = 0; nth < 3; nth++) {
      await all.at(others[0] ?? 0).cluster.kv.put("small", String(nth));
      await clock.sleep(2000);
      for (const id of others) await all.at(id).replica.snapshot();
    }

    network.heal();
    await clock.sleep(5000);

    assert.equal(problemsOf(member), "");
    assert.equal((await swap(member, "key/12")).kind, "txn");
  }));

test("a delete around a lock reads none of the other values", () =>
  withCached([1], async (all) => {
    const { cluster, parts } = all.at(1);
    const lock = await cluster.lock("key/lock");
    all.damage(1, "key/12");
    const reads = parts.store.cache?.counts.read;

    await cluster.kv.delete({ prefix: "key/" });

    assert.equal(await cluster.kv.get("key/12"), undefined);
    assert.deepEqual([parts.store.cache?.counts.read, lock.signal.aborted], [reads, false]);
  }));

for (const keepsHistory of [false, true]) {
  const outcome = keepsHistory ? "asks, if it must keep all history" : "gives up lost history";
  test(`cache-10 a lone member below the cache ${outcome}`, () =>
    withCached([1], async (all, stage) => {
      await all.crash(1);
      stage.memory = {
        cacheBytes: 41_000,
        ...(keepsHistory && { historyBytesMax: Number.POSITIVE_INFINITY }),
      };
      const { cluster, port, replica, events } = await all.start(1);
      const revisions: number[] = [];
      for (const key of KEYS.slice(0, 4)) {
        await cluster.kv.put(key, valueAt(`new ${key}`));
        revisions.push(port.store.local.revision);
      }
      await all.save();
      await all.save();
      // The first two are overwritten, and have left memory.
      for (const key of ["key/10", "key/11", "key/14"]) all.damage(1, key);

      await replica
        .backup()
        .next()
        .catch(() => {});
      await stage.clock.sleep(30_000);

      if (keepsHistory) {
        assert.match(problemsOf(all.at(1)), /compact to the current revision/);
        await cluster.kv.compact(port.store.local.revision);
        await stage.clock.sleep(1000);
      } else {
        assert.equal(port.store.local.compactedRevision, revisions[1]);
        assert.match(events.map(({ text }) => text).join(), /a damaged file has lost older values/);
      }
      await all.crash(1);
      const { kv } = (await all.start(1)).cluster;
      assert.equal((await kv.get("key/14"))?.value, valueAt("key/14"));
    }));
}

test("a store that may outgrow a small memory gets its packs well before that is full", () => {
  assert.equal(packSizesFor({ memoryQuotaBytes: 16e6 }, 8e9).thresholdBytes, 4e6);
  assert.deepEqual(packSizesFor({ memoryQuotaBytes: 16e6 }, 16e6), PACK_SIZES);
  assert.deepEqual(packSizesFor({ memoryQuotaBytes: 1e9 }, 8e9), PACK_SIZES);
});
