/** Writes of programs beside locks and marks, before cluster format 7 and from then on. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesOf, MARK_LEASE_MIN, type NotDone } from "@holdfast/library";
import { withClients } from "./client-scene.ts";
import { type KeysScene, keysOf, withKeys } from "./keys-scene.ts";

const LONG = { ttlMs: 600_000 };
const DAYS_30 = 30 * 86_400;
const IN_THE_WAY: Partial<NotDone> = { name: "NotDone", reason: "old-members" };

/** Format 7 begins when the scene calls `upgrade`. */
function beforeFormat7(scene: (keys: KeysScene, upgrade: () => Promise<void>) => Promise<void>) {
  let isOld = true;
  return withKeys(
    (keys) =>
      scene(keys, async () => {
        assert.equal(keys.replicas[0]?.format, 6);
        isOld = false;
        while (keys.replicas.some(({ format }) => format < 7)) await keys.sleep(100);
      }),
    { holdsFormat: () => isOld },
  );
}

/** Puts a key on a lease of its own, as an earlier release or a client of etcd does. */
async function putLeased(
  { execute }: KeysScene,
  key: string,
  id: bigint,
  ttl: number,
  value = '"web 12"',
) {
  await execute({ kind: "lease-grant", id, ttl });
  await execute({ kind: "put", key: bytesOf(key), value: bytesOf(value), lease: id });
}

test("before format 7, a write is refused only if a lock or a mark may be in its way", () =>
  beforeFormat7(async (keys, upgrade) => {
    for (const [nth, handle] of [keys.follower, keys.client].entries()) {
      const { kv } = handle;
      const lock = await handle.lock(`cart${nth}/42`, LONG);
      await putLeased(keys, `copy${nth}`, MARK_LEASE_MIN + BigInt(nth), 600);
      await putLeased(keys, `old${nth}`, 7n + BigInt(nth), DAYS_30);
      await kv.put(`cart${nth}/43`, "apples");
      const before = await keys.stored();

      await assert.rejects(kv.delete({ prefix: `cart${nth}/` }), IN_THE_WAY);
      await assert.rejects(kv.delete(`copy${nth}`), IN_THE_WAY);
      await assert.rejects(kv.txn({ if: [{ key: `copy${nth}`, revision: 0 }] }), IN_THE_WAY);
      await assert.rejects(kv.delete(`old${nth}`), IN_THE_WAY);
      const puts = ["other", `old${nth}`].map((put) => ({ put, value: "new" }));
      await assert.rejects(kv.txn({ do: puts }), IN_THE_WAY);
      assert.deepEqual(await keys.stored(), before);

      for (const value of ['"queued"', '"running"', "1"])
        await kv.put("w/1", value, { lease: lock });
      const claim = { if: [{ key: "w/1", revision: 0 }], else: [{ list: { prefix: "w/" } }] };
      const { succeeded, items } = await kv.txn(claim);
      assert.deepEqual([succeeded, items.map(keysOf)], [false, [["w/1"]]]);
      assert.equal(await kv.delete("w/1"), 1);
      await kv.put("w/2", '"short"', LONG);
      assert.equal(await kv.delete({ prefix: "w/" }), 1);
      const [outer, inner] = [await handle.map(`m${nth}`), await handle.map(`m${nth}/a`)];
      await Promise.all([outer.set("a/b", 1, LONG), inner.set("b", 2)]);
      assert.deepEqual([outer.get("a/b"), await inner.delete("b")], [1, true]);
    }

    await upgrade();

    for (const [nth, { kv }] of [keys.follower, keys.client].entries()) {
      assert.equal(await kv.delete({ prefix: `cart${nth}/` }), 1);
      assert.notEqual(await keys.leader.holder(`cart${nth}/42`), undefined);
      assert.equal(await kv.delete(`copy${nth}`), 0);
    }
  }));

test("once tells a mark of 0.2 from a key that looks like one, before format 7 and after it", () =>
  beforeFormat7(async (keys, upgrade) => {
    const { client } = keys;
    const runs = (name: string) => client.once(name, () => {});
    await putLeased(keys, "old", 7n, DAYS_30);
    for (const [nth, when] of ["early", "late"].entries()) {
      await putLeased(keys, `${when} shorter`, 10n + BigInt(nth), DAYS_30 - 1);
      await putLeased(keys, `${when} other`, 20n + BigInt(nth), DAYS_30, '"web twelve"');
    }
    const early = [await runs("old"), await runs("early shorter"), await runs("early other")];
    assert.deepEqual(early, [false, true, true]);

    await upgrade();

    assert.equal((await client.kv.get("old"))?.value, '"web 12"');
    await client.kv.delete("old");
    await putLeased(keys, "later", 8n, DAYS_30);
    const late: boolean[] = [];
    for (const name of ["old", "late shorter", "late other", "later"]) late.push(await runs(name));
    assert.deepEqual(late, [false, true, true, true]);
    assert.equal(new Set(keys.stores.map(({ sizes }) => sizes.keyCount)).size, 1);
  }));

test("a copy of a mark that a client of 0.10 writes after the upgrade is spared", () =>
  withKeys(async (keys) => {
    const { client } = keys;
    const map = await client.map("jobs");
    await putLeased(keys, "jobs/mail", MARK_LEASE_MIN, 600);
    const before = await keys.stored();
    assert.equal(await client.kv.delete({ prefix: "" }), 0);
    assert.equal(await client.kv.delete("jobs/mail"), 0);
    assert.equal(await map.delete("mail"), false);
    assert.equal(
      (await client.kv.txn({ if: [{ key: "jobs/mail", revision: 0 }] })).succeeded,
      true,
    );
    assert.deepEqual(await keys.stored(), before);
  }));

test("each write is one command, which has the value of a nested map once", () =>
  withKeys(async ({ client, clientPort: { store } }) => {
    const { kv } = client;
    const [outer, inner] = [await client.map("a"), await client.map("a/b")];
    await client.lock("a/lock", LONG);
    await outer.set("b/c", 0);
    // Four copies of it would exceed the limit of a command.
    const large = "x".repeat(3 << 20);
    const writes = [
      () => inner.set("c", large, LONG),
      () => kv.put("short", "1", { ttlMs: 77_000 }),
      () => kv.delete({ prefix: "a/l" }),
    ];
    const sent: string[] = [];
    const execute = store.execute.bind(store);
    store.execute = (command, options) => {
      sent.push(command.kind);
      return execute(command, options);
    };
    for (const write of writes) await write();
    assert.deepEqual(sent, ["txn", "txn", "txn"]);
    assert.deepEqual([outer.get("b/c"), inner.get("c") === large], [0, true]);
  }));

test("the first write of a member that has just started spares locks, and isn't refused", () =>
  withClients(1, async (stage) => {
    let isOld = true;
    stage.options = { holdsFormat: () => isOld } as never;
    const [one] = await stage.startAll<object, object, object>();
    await one.cluster.lock("cart/42", LONG);
    await one.cluster.kv.put("cart/43", "apples");
    isOld = false;
    while (one.replica.format < 7) await stage.clock.sleep(1);
    await stage.crash(3);

    const { cluster, replica } = await stage.start<object, object, object>(3);

    assert.equal(replica.format, 6);
    assert.equal(await cluster.kv.delete({ prefix: "cart/" }), 1);
  }));
