/** Maps and watches while an operator replaces the store of all members. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NotDone } from "@holdfast/library";
import { bytesOf } from "@holdfast/library";
import { collect, type Handle, type KeysScene, withKeys } from "./keys-scene.ts";

function watched({ kv }: Handle, prefix: string): readonly (string | Error)[] {
  return collect(kv.watch({ prefix }), ({ key }) => key);
}

function shown(seen: readonly (string | Error)[]): readonly string[] {
  return seen.map((one) => (one instanceof Error ? (one as NotDone).reason : one));
}

/** Lets a follower's store differ, and overrules it. Returns a function that adopts that store. */
async function setAside({ stage, leader, followerId, sleep }: KeysScene) {
  await stage.close(followerId);
  const { parts, port } = await stage.start(followerId);
  await leader.kv.put("before", "1");
  await sleep(5000);
  parts.store.store.apply({ kind: "put", key: bytesOf("odd"), value: bytesOf("1") }, 0);
  await leader.kv.put("other", "1");
  await sleep(5000);
  await port.repairs.adopt((followerId % 3) + 1);
  const names = [...(stage.files.get(followerId)?.keys() ?? [])];
  const file = names.find((name) => /^store-\d+$/.test(name)) ?? assert.fail(`${names}`);
  return () => port.repairs.adoptFile(file);
}

test("after the adoption of a file, maps reload, and only the watches of undone changes end", () =>
  withKeys(async (scene) => {
    const { leader, client, sleep } = scene;
    const handles = [leader, client];
    await leader.kv.put("flags/old", "1");
    const maps = await Promise.all(handles.map((handle) => handle.map("flags")));
    // A client has to connect again after a dispute about the store, which ends its watches.
    const watches = ["flags/", "brief/", "calm/"].map((prefix) => watched(leader, prefix));
    const adopt = await setAside(scene);
    await sleep(5000);
    await leader.kv.put("flags/late", "1");
    await leader.kv.put("brief/1", "1");
    await leader.kv.delete("brief/1");
    await sleep(1000);

    await adopt();
    await leader.kv.put("flags/new", "1");
    await leader.kv.put("calm/2", "1");
    await sleep(1000);

    for (const map of maps) assert.deepEqual([...map.keys()], ["old", "new"]);
    assert.deepEqual(watches.map(shown), [
      ["flags/late", "compacted"],
      ["brief/1", "brief/1", "compacted"],
      ["calm/2"],
    ]);
  }));

test("after an adoption, a map shows another value of the same revision", () =>
  withKeys(async (scene) => {
    const { leader, follower, followerId, stores, sleep } = scene;
    const map = await follower.map("flags");
    const calm = watched(follower, "calm/");
    await sleep(5000);
    for (const [at, store] of stores.entries()) {
      const value = bytesOf(at + 1 === followerId ? "1" : "2");
      store.apply({ kind: "put", key: bytesOf("flags/k"), value }, 0);
    }
    await sleep(100);
    assert.equal(map.get("k"), 1);

    await leader.kv.put("other", "1");
    await sleep(5000);
    await scene.adopt((followerId % 3) + 1);
    await leader.kv.put("calm/1", "1");
    await sleep(100);

    assert.deepEqual([map.get("k"), shown(calm)], [2, ["calm/1"]]);
  }));

test("application-12 a client that returns after an adoption is told, and tokens don't go back", () =>
  withKeys(async ({ stage, leader, client, followerId, stores, sleep, adopt }) => {
    const map = await client.map("flags");
    const seen = watched(client, "flags/");
    const odd = stores[followerId - 1] ?? assert.fail();
    await sleep(5000);
    stage.isOpen = false;
    for (const [connection, ends] of stage.connections) connection.break(ends);
    for (const store of stores) {
      for (const key of store === odd ? ["flags/odd", "a", "b"] : ["flags/even"])
        store.apply({ kind: "put", key: bytesOf(key), value: bytesOf("1") }, 0);
    }
    await leader.kv.put("other", "1");
    await sleep(5000);
    const token = odd.revision;

    await adopt((followerId % 3) + 1);
    stage.isOpen = true;
    await sleep(10_000);

    assert.deepEqual([[...map.keys()], shown(seen)], [["even"], ["compacted"]]);
    assert.ok((await client.lock("name")).token > token);
  }));
