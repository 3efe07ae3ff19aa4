/** What a map shows when it is opened on a member with and without a majority. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesOf } from "@holdfast/library";
import { type MemberScene, withMembers } from "./member-scene.ts";

/** All members are down, and member 1 has missed the last change of `flags`. */
async function stopAll(stage: MemberScene): Promise<void> {
  const [one, ...others] = await stage.startAll();
  await (await one.cluster.map("flags")).set("checkout", "old");
  await (await one.cluster.map("limits")).set("cart", 5);
  await one.cluster.close();
  await (await others[0].cluster.map("flags")).set("checkout", "new");
  await Promise.all(others.map(({ cluster }) => cluster.close()));
}

test("without a majority, maps open from the local copy, and follow once it is back", () =>
  withMembers(async (stage) => {
    await stopAll(stage);
    const { cluster } = await stage.start(1);
    const began = stage.clock.now();
    const [flags, limits] = [await cluster.map("flags"), await cluster.map("limits")];
    assert.deepEqual([flags.get("checkout"), limits.get("cart")], ["old", 5]);
    assert.ok(stage.clock.now() - began < 5000, "only the first map waits for an election");

    const changes = flags.changes()[Symbol.asyncIterator]();
    await stage.start(2);
    assert.deepEqual((await changes.next()).value, { key: "checkout", value: "new" });
    await flags.set("checkout", "newest");
    assert.equal(flags.get("checkout"), "newest");
  }));

test("a map waits for the election of a cluster that starts, and opens current", () =>
  withMembers(async (stage) => {
    await stopAll(stage);
    const [{ cluster }] = await stage.startAll();
    assert.equal((await cluster.map("flags")).get("checkout"), "new");
  }));

test("a map opens current if the majority has just come back", () =>
  withMembers(async (stage) => {
    await stopAll(stage);
    const { cluster } = await stage.start(1);
    await cluster.map("limits");
    await stage.clock.sleep(10_000);
    await stage.start(2);
    assert.equal((await cluster.map("flags")).get("checkout"), "new");
  }));

test("a leader that has just lost its majority opens a map of several pages", () =>
  withMembers(async (stage) => {
    const all = await stage.startAll();
    for (let from = 0; from < 10_100; from += 100) {
      const success = Array.from({ length: 100 }, (_, nth) => {
        const [key, value] = [bytesOf(`seats/${from + nth}`), bytesOf("1")];
        return { kind: "put", key, value } as const;
      });
      await all[0].port.store.execute({ kind: "txn", compare: [], success, failure: [] });
    }
    const leader = all.find(({ replica }) => replica.status().role === "leader");
    for (const id of [1, 2, 3]) if (id !== leader?.replica.status().id) await stage.crash(id);
    assert.equal((await leader?.cluster.map("seats"))?.size, 10_100);
  }));

test("a member that has no state to show opens no map without a majority", () =>
  withMembers(async (stage) => {
    const empty = await stage.start(1);
    await assert.rejects(empty.cluster.map("flags"), { reason: "no-leader" });
    await empty.cluster.close();

    await stopAll(stage);
    const writer = await stage.startAll();
    await (await writer[0].cluster.map("flags")).set("checkout", "last");
    // After a power failure, it doesn't know how much of its log it had applied.
    for (const id of [1, 2, 3]) await stage.crash(id);
    const { cluster, port } = await stage.start(1);
    assert.equal(port.store.reads.hasState, false);
    await assert.rejects(cluster.map("flags"), { reason: "no-leader" });
  }));
