/** Locks, jobs, maps and keys with the same names, and keys with a time to live. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesOf } from "@holdfast/library";
import { collect, type Handle, keysOf, withKeys } from "./keys-scene.ts";

const DAY_MS = 86_400_000;

function runs(cluster: Handle, name: string): Promise<boolean> {
  return cluster.once(name, () => {});
}

test("a delete by prefix spares locks and marks, in one revision", () =>
  withKeys(async ({ leader, client, sleep }) => {
    const { kv } = client;
    const changes = collect(kv.watch({ prefix: "" }), ({ key, item, revision }) =>
      item ? key : revision,
    );
    const locks = [await leader.lock("cart/42"), await leader.lock("cart"), await kv.lease()];
    await runs(leader, "cart/42/mail");
    const keys = ["cart/0", "cart/42/apples", "cart/42/nuts", "cart/z"];
    for (const remove of [
      async () => assert.equal(await kv.delete({ prefix: "cart/" }), 4),
      async () => assert.equal(await kv.delete({ prefix: "" }), 4),
      () => kv.txn({ if: [{ key: "x", revision: 9 }], else: [{ delete: { prefix: "c" } }] }),
    ]) {
      for (const key of keys) {
        await kv.put(key, "1", key.endsWith("s") && locks[2] ? { lease: locks[2] } : {});
      }
      await remove();
      const { revision, items } = await kv.txn({ do: [{ list: { prefix: "" } }] });
      assert.deepEqual(items, [[]]);
      await sleep(100);
      assert.deepEqual(changes.splice(0), [...keys, ...keys.map(() => revision)]);
    }
    assert.equal(await client.tryLock("cart/42"), undefined);
    assert.equal(await runs(client, "cart/42/mail"), false);
    assert.ok(locks.every(({ signal }) => !signal.aborted));
    for (const lock of locks) await lock.release();
    await sleep(100);
    assert.deepEqual(changes, []);
  }));

test("a lock that is taken at any moment of a delete by prefix stays", () =>
  withKeys(async ({ leader, client, sleep }) => {
    await leader.lock("cart/a");
    for (let delayMs = 0; delayMs < 40; delayMs++) {
      await client.kv.put("cart/b", "1");
      const deleted = client.kv.delete({ prefix: "cart/" });
      await sleep(delayMs);
      const lock = await leader.lock("cart/c");
      assert.equal(await deleted, 1);
      assert.equal((await leader.holder("cart/c"))?.token, lock.token, `after ${delayMs} ms`);
      await lock.release();
    }
  }));

test("locks and marks don't count for a limit", () =>
  withKeys(async ({ client }) => {
    for (const name of ["a", "b", "c"]) await client.lock(name);
    await runs(client, "d");
    for (const key of ["e", "f", "g"]) await client.kv.put(key, "1");
    assert.deepEqual(keysOf(await client.kv.list({ prefix: "" }, { limit: 2 })), ["e", "f"]);
  }));

test("a job, a key and an item of a map can have one name, in any order", () =>
  withKeys(async ({ client, stored, execute }) => {
    const { kv } = client;
    const orders = await client.map("orders");
    await orders.set("1", "web 12", { ttlMs: DAY_MS });
    await kv.put("orders/2", "kept");
    for (const id of [1, 2, 3, 4, 5]) assert.equal(await runs(client, `orders/${id}`), true);
    assert.deepEqual([...orders.values()], ["web 12", "kept"]);
    const named = (await stored()).filter(({ key }) =>
      Buffer.from(key).toString().startsWith("orders/"),
    );
    assert.equal(named.length, 2, "a mark takes no key of a program");
    // A client of 0.10 also copies each mark to the job's name, if that is free.
    const { value, lease } = (await stored()).at(-1) ?? assert.fail();
    for (const id of [3, 4, 5])
      await execute({ kind: "put", key: bytesOf(`orders/${id}`), value, lease });

    assert.equal(await kv.get("orders/3"), undefined);
    assert.equal(await kv.delete("orders/3"), 0);
    assert.equal(await orders.delete("3"), false);
    assert.equal(
      (await kv.txn({ if: [{ key: "orders/3", value: '"client 1"' }] })).succeeded,
      false,
    );
    const claim = { if: [{ key: "orders/4", revision: 0 }], do: [{ put: "orders/4", value: "1" }] };
    assert.equal((await kv.txn(claim)).succeeded, true);
    assert.equal((await kv.txn(claim)).succeeded, false);
    await orders.set("5", 5);
    assert.equal(await kv.delete({ prefix: "orders/" }), 4);
    for (const id of [1, 2, 3, 4, 5]) assert.equal(await runs(client, `orders/${id}`), false);
  }));

test("nested maps keep their items apart", () =>
  withKeys(async ({ leader, client, follower, sleep }) => {
    const maps = [await client.map("a"), await leader.map("a/b"), await client.map("a/b/c")];
    const keys = ["b/c/d", "c/d", "d"];
    const expected: (number | undefined)[] = [undefined, undefined, undefined];
    const steps = "+1 +0 +2 +0 -1 +0 +1 -0 -0 +2 -1 +0 -2 +2 +1".split(" ");
    for (const [value, step] of steps.entries()) {
      const at = Number(step[1]);
      const [map, key = ""] = [maps[at], keys[at]];
      if (step[0] === "+") await map?.set(key, value);
      else assert.equal(await map?.delete(key), expected[at] !== undefined);
      expected[at] = step[0] === "+" ? value : undefined;
      await sleep(50);
      const items = expected.map((one, of) => (one === undefined ? [] : [[keys[of], one]]));
      assert.deepEqual(
        maps.map((one) => [...one]),
        items,
        `step ${value}`,
      );
    }
    assert.deepEqual([...(await follower.map("a/b"))], [["c/d", 14]]);
  }));

test("items with slashes have the keys of the first release, and JSON", () =>
  withKeys(async ({ client, execute }) => {
    await execute({ kind: "put", key: bytesOf("app/routes/a/b"), value: bytesOf("1") });
    const routes = await client.map("app/routes");
    assert.deepEqual([...routes], [["a/b", 1]]);
    await routes.set("a/b", { to: 2 });
    const items = await client.kv.list({ prefix: "" });
    const read = items.map(({ key, value }) => [key, JSON.parse(value)]);
    assert.deepEqual(read, [["app/routes/a/b", { to: 2 }]]);
  }));

test("an item that looks like the key of a lock is an item, and holds no lock", () =>
  withKeys(async ({ client }) => {
    const map = await client.map("door");
    await map.set("694d7c1b2a3f", 1, { ttlMs: DAY_MS });
    await map.set("0", 2);
    assert.notEqual(await client.tryLock("door"), undefined);
    assert.deepEqual([...map.keys()], ["694d7c1b2a3f", "0"]);
  }));

test("a time to live outlives its writer, and ends neither early nor much later", () =>
  withKeys(async ({ stage, leader, client, sleep }) => {
    const dueAt = new Map<string, readonly [number, number]>();
    const watch = leader.kv.watch({ prefix: "" });
    const ends = collect(watch, ({ key, item }) =>
      item ? [] : [[key, stage.clock.now()] as const],
    );
    const map = await client.map("map");
    for (let at = 0; at < 60; at++) {
      const ttlMs = [1, 2000, 4500, 70_000][at % 4] ?? 0;
      const key = `map/${at}`;
      dueAt.set(key, [stage.clock.now() + ttlMs, Math.max(500, ttlMs * 0.02)]);
      if (at % 3 === 0) await client.kv.put(key, "1", { ttlMs });
      else if (at % 3 === 1) await client.kv.txn({ do: [{ put: key, value: "1", ttlMs }] });
      else await map.set(String(at), 1, { ttlMs });
      await sleep(70);
    }
    await client.kv.put("stays", "1", { ttlMs: 1000 });
    await client.kv.put("stays", "2");
    await client.close();
    await sleep(80_000);
    const ended = ends.flatMap((one) => (one instanceof Error ? assert.fail(one) : one));
    assert.equal(ended.length, 60);
    for (const [key, atMs] of ended) {
      const [dueMs, lateMs] = dueAt.get(key) ?? assert.fail(key);
      assert.ok(atMs >= dueMs && atMs <= dueMs + lateMs, `${key}: ${atMs - dueMs} ms late`);
    }
  }));

test("keys and marks share leases, and a revoked one is granted again", () =>
  withKeys(async ({ client, stored, execute, sleep }) => {
    const put = (at: number) => client.kv.put(`key/${at}`, "1", { ttlMs: DAY_MS - at });
    await Promise.all(Array.from({ length: 30 }, (_, at) => put(at)));
    for (let at = 0; at < 30; at++) await runs(client, `job/${at}`);
    const leases = new Set((await stored()).map(({ lease }) => lease));
    assert.equal(leases.size, 2);
    for (const id of leases) await execute({ kind: "lease-revoke", id });
    await put(0);
    assert.equal((await stored()).length, 1);

    const runsShort = () => client.once("short", () => {}, { rememberMs: 3000 });
    await runsShort();
    await sleep(2900);
    assert.equal(await runsShort(), false);
    await sleep(3100);
    assert.equal(await runsShort(), true);
  }));

test("a put with a time to live and a put with an ended lease are refused together", () =>
  withKeys(async ({ client: { kv } }) => {
    const lease = await kv.lease();
    await lease.release();
    const both = [
      { put: "a", value: "1", ttlMs: 1000 },
      { put: "b", value: "1", lease },
    ];
    await assert.rejects(kv.txn({ do: both }), { name: "Refused" });
  }));

test("writes keep the order of their calls and end before close, also if they need several steps", () =>
  withKeys(async ({ leader, client }) => {
    await leader.lock("p/x");
    await (await leader.map("a")).set("b/c", 1);
    const inner = await client.map("a/b");
    const { kv } = client;
    kv.watch("other");
    const writes = Promise.all([
      kv.put("p/old", "1"),
      kv.delete({ prefix: "p/" }),
      kv.put("p/new", "1"),
      inner.set("c", 2),
      inner.delete("c"),
    ]);
    await client.close();
    await writes;
    assert.deepEqual(keysOf(await leader.kv.list({ prefix: "p/" })), ["p/new"]);
    assert.equal((await leader.map("a/b")).size, 0);
  }));

test("a delete by prefix stays a small command among many finished jobs", () =>
  withKeys(async ({ leader }) => {
    const names = Array.from({ length: 250 }, (_, nth) => `orders/${nth}${"x".repeat(8000)}`);
    await Promise.all(names.map((name) => runs(leader, `${name}/mail`)));
    await Promise.all(names.map((name) => leader.kv.put(`${name}/data`, "1")));
    const lock = await leader.lock("orders/1");
    assert.equal(await leader.kv.delete({ prefix: "orders/" }), names.length);
    assert.equal(await runs(leader, `${names[7]}/mail`), false);
    assert.equal((await leader.holder("orders/1"))?.token, lock.token);
  }));

test("a lock is handed over above more keys than can be sorted, in few packets", () =>
  withKeys(async ({ stage, leader, client, execute }) => {
    for (let batch = 0; batch < 11; batch++) {
      const keys = Array.from({ length: 10_000 }, (_, nth) =>
        bytesOf(`users/${batch}${1e4 + nth}`),
      );
      await execute({ kind: "txn", success: keys.map((key) => ({ kind: "put", key })) });
    }
    const { packets } = stage;
    const first = await client.lock("users");
    const second = client.lock("users");
    await leader.kv.get("any");
    await stage.clock.sleep(100);
    await first.release();
    assert.ok((await second).token > first.token);
    assert.ok(stage.packets - packets < 80, `${stage.packets - packets} packets`);
  }));
