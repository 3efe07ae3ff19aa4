/** What `kv` and maps make of wrong arguments, of the caller's bytes, and of time limits. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { withKeys } from "./keys-scene.ts";

type Untyped = Record<string, (...args: unknown[]) => unknown>;

const WRONG_FOR_KV: readonly (readonly [RegExp, string, ...unknown[]])[] = [
  [/^compare: unknown option/, "txn", { compare: [], do: [{ put: "a", value: "1" }] }],
  [/^then: unknown option/, "txn", JSON.parse('{ "then": [] }')],
  [/^transaction: must be an object, got null/, "txn", null],
  [/^do: must be an array/, "txn", { do: { put: "a", value: "1" } }],
  [/^operation: must be an object/, "txn", { do: [null] }],
  [/got put and delete/, "txn", { do: [{ put: "a", value: "1", delete: "b" }] }],
  [/got none/, "txn", { do: [{}] }],
  [/^value: unknown option/, "txn", { do: [{ delete: "a", value: "1" }] }],
  [/either value or revision/, "txn", { if: [{ key: "a", value: "1", revision: 2 }] }],
  [/^version: unknown option/, "txn", { if: [{ key: "a", version: 1 }] }],
  [/^key: must be text or bytes, got null/, "get", null],
  [/^limit: must be a whole number/, "list", "a", { limit: -1 }],
  [/^limit: unknown option/, "list", { prefix: "a", limit: 1 }],
  [/^prefix: unknown option/, "delete", "a", { prefix: true }],
  [/^value: must be text or bytes/, "put", "a", 1],
  [/^key: must not have half of a surrogate/, "put", "ann\ud83d", "1"],
  [/^key: must not have half of a surrogate/, "delete", "\ude00"],
  [/^prefix: must not have half of a surrogate/, "delete", { prefix: "ann\ud83d" }],
  [/^key: must not have half of a surrogate/, "txn", { else: [{ put: "\ud83d", value: "" }] }],
  [/^key: must not have half of a surrogate/, "txn", { if: [{ key: "\ud83d", revision: 0 }] }],
  [/^ttl: unknown option/, "put", "a", "1", { ttl: 5 }],
  [/^ttlMs: must be a number above 0/, "put", "a", "1", { ttlMs: 0 }],
  [/^options: must be an object/, "put", "a", "1", 5000],
  [/^put: takes at most 3 arguments/, "put", "a", "1", {}, 1],
  [/^timeoutMs: must be a number/, "get", "a", { timeoutMs: "1" }],
  [/^signal: must be an AbortSignal/, "watch", "a", { signal: {} }],
  [/^revision: must be a whole number/, "watch", "a", { revision: 1.5 }],
  [/^options: must be an object/, "watch", "a", () => {}],
];

const WRONG_FOR_MAP: typeof WRONG_FOR_KV = [
  [/^key: must be text/, "set", 42, 1],
  [/surrogate/, "set", "ann\ud83d", 1],
  [/^key: must be text/, "delete", undefined],
  [/^lease: unknown option/, "set", "a", 1, { lease: 1 }],
  [/^ttlMs: must be a number/, "set", "a", 1, { ttlMs: Number.NaN }],
  [/^changes: takes at most/, "changes", { signal: new AbortController().signal }],
];

test("a call with something that it doesn't know says so, and changes nothing", () =>
  withKeys(async ({ client, stored }) => {
    const map = await client.map("map");
    for (const [target, calls] of [
      [client.kv, WRONG_FOR_KV],
      [map, WRONG_FOR_MAP],
    ] as const) {
      for (const [message, name, ...args] of calls) {
        const call = async () => (target as unknown as Untyped)[name]?.(...args);
        await assert.rejects(call, { name: "ConfigError", message }, String(message));
      }
    }
    await assert.rejects(client.kv.put("", "1"), { name: "Refused", message: /key is not/ });
    const { items } = await client.kv.txn({ do: [{ list: "" }] });
    assert.deepEqual(items, [await client.kv.list("")]);
    assert.deepEqual(await stored(), []);
  }));

test("bytes may be a Buffer or from another realm, and stay the caller's", () =>
  withKeys(async ({ leader, client }) => {
    for (const { kv } of [leader, client]) {
      const [key, value, prefix] = [Buffer.from("user1/x"), Buffer.from("1"), Buffer.from("user1")];
      const changes = kv.watch({ prefix });
      const put = kv.put(key, value);
      for (const bytes of [key, value]) bytes.fill(0);
      await put;
      (await changes.next()).value?.item?.bytes.fill(0);
      await changes.return();
      (await kv.list({ prefix }))[0]?.bytes.fill(0);
      const foreign = runInNewContext("Uint8Array.from(prefix)", { prefix });
      assert.equal((await kv.list({ prefix: foreign }))[0]?.value, "1");
      assert.equal(await kv.delete({ prefix }), 1);
      assert.equal(String(prefix), "user1");
    }
  }));

test("without a majority, each call ends at its time limit or by its signal", () =>
  withKeys(async ({ stage, follower, client, sleep }) => {
    const { clock } = stage;
    const maps = [await follower.map("map"), await client.map("map")];
    for (const id of [1, 2, 3]) stage.network.isolate(id);
    for (const [at, { kv }] of [follower, client].entries()) {
      const calls = (options: object) => [
        kv.get("a", options),
        kv.list({ prefix: "a" }, options),
        kv.put("a", "1", { ...options, ttlMs: 1000 }),
        kv.delete({ prefix: "a" }, options),
        kv.txn({}, options),
        maps[at]?.set("a", 1, options),
        maps[at]?.delete("a", options),
      ];
      for (const bySignal of [false, true]) {
        const stop = new AbortController();
        const beganAt = clock.now();
        const ended = Promise.allSettled(
          calls(bySignal ? { signal: stop.signal } : { timeoutMs: 300 }),
        );
        void sleep(300).then(() => stop.abort());
        assert.ok((await ended).every(({ status }) => status === "rejected"));
        assert.ok(clock.now() - beganAt <= 400, `${clock.now() - beganAt} ms`);
      }
    }
  }));

test("a value is encoded as TextEncoder does, and a key may have whole surrogate pairs", () =>
  withKeys(async ({ client }) => {
    for (const value of ["a\ud83d", "\ude00\ud83d😀", `${"x".repeat(2000)}\ud83d`]) {
      await client.kv.put("ann😀", value);
      assert.deepEqual((await client.kv.get("ann😀"))?.bytes, new TextEncoder().encode(value));
    }
  }));

test("a schedule whose name is too long for a run is refused, without that name", () =>
  withKeys(async ({ client }) => {
    assert.throws(() => client.schedule("ü".repeat(1e6), { everyMs: 1000 }, () => {}), {
      name: "ConfigError",
      message: "name: must have at most 1500000 bytes, got 2000000",
    });
  }));
