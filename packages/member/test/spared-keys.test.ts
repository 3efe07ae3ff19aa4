/** Writes of programs beside locks and marks. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesOf, MARK_LEASE_MIN } from "@holdfast/library";
import { withKeys } from "./keys-scene.ts";

const LONG = { ttlMs: 600_000 };

test("a copy of a mark that release 0.10 has stored is spared", () =>
  withKeys(async (keys) => {
    const { client } = keys;
    const map = await client.map("jobs");
    const [key, value, lease] = [bytesOf("jobs/mail"), bytesOf('"web 12"'), MARK_LEASE_MIN];
    await keys.execute({ kind: "lease-grant", id: lease, ttl: 600 });
    await keys.execute({ kind: "put", key, value, lease });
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
