/** Writes of programs that need a value from the disk, and the calls that follow them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { bytes, Cached, KEYS, valueAt } from "./cache-scene.ts";
import { type ClientScene, withClients } from "./client-scene.ts";

const PATIENT = { timeoutMs: 60_000 };
const IDS = [1, 2, 3];
const KEY = "key/13";
const NEEDS_DISK = { if: [{ key: KEY, value: valueAt(KEY) }], do: [{ put: "x", value: "first" }] };
const app = machine({ state: () => ({ calls: 0 }), commands: { count: (state) => ++state.calls } });

/** Three members whose values are on disk, and on a lease. */
async function begin(stage: ClientScene) {
  const all = new Cached(stage);
  for (const id of IDS) await all.start(id, app);
  const { store } = all.at(1).port;
  await store.execute({ kind: "lease-grant", id: 7n, ttl: 3600 }, PATIENT);
  for (const key of KEYS)
    await store.execute({ kind: "put", key: bytes(key), value: bytes(valueAt(key)), lease: 7n });
  await stage.clock.sleep(3000);
  await all.save();
  return all;
}

test("a write that has given up on the disk holds up only writes that need the disk too", () =>
  withClients(1, async (stage) => {
    const all = await begin(stage);
    const { kv } = all.at(1).cluster;
    all.slowDown(1, 20_000);
    await assert.rejects(kv.txn(NEEDS_DISK, { timeoutMs: 100 }), { reason: "no-answer" });

    await kv.put("other", "1", { timeoutMs: 100 });

    assert.equal((await kv.txn(NEEDS_DISK, PATIENT)).succeeded, true);
  }));

test("a write that waits for the disk keeps its place when its session has ended", () =>
  withClients(1, async (stage) => {
    const all = await begin(stage);
    for (const id of IDS) {
      const { clients } = all.at(id).replica;
      const propose = clients.propose.bind(clients);
      clients.propose = (command, options) =>
        propose(command.kind === "open" ? { ...command, ttlMs: 5000 } : command, options);
    }
    const client = stage.handle(app);
    await client.with(PATIENT).do.count();
    await stage.clock.sleep(6000);
    for (const id of IDS) all.slowDown(id, 3000);

    const calls = [client.with(PATIENT).do.count(), client.kv.txn(NEEDS_DISK, PATIENT)];
    await stage.clock.sleep(500);
    await Promise.all([...calls, client.kv.put("x", "second", PATIENT)]);

    assert.equal((await client.kv.get("x", PATIENT))?.value, "second");
  }));
