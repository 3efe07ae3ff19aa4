/** Where a watch of the store starts and resumes, and what it keeps. */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { bytesOf } from "@holdfast/library";
import { collect, withKeys } from "./keys-scene.ts";
import { withMembers } from "./member-scene.ts";

const shownValue = ({ item }: { readonly item: { readonly value: string } | undefined }) =>
  item?.value;

test("a watch starts at its call, however late the loop begins", () =>
  withKeys(async ({ leader, follower, client, sleep }) => {
    for (const { kv } of [leader, follower, client]) {
      await leader.kv.put("k", "before");
      const changes = kv.watch("k");
      await Promise.all([kv.put("k", "first"), kv.put("k", "second")]);
      await sleep(1000);
      const seen = collect(changes, shownValue);
      await sleep(100);
      assert.deepEqual(seen, ["first", "second"]);
    }
  }));

test("a follower hears of each commit at once while it has a watch or local reads, and only then", () =>
  withMembers(async (stage) => {
    const sleep = (ms: number) => new Promise<void>((resolve) => stage.clock.setTimer(ms, resolve));
    stage.config = { commitIndexDelayMs: 40 };
    const members = await stage.startAll();
    await members[0].cluster.kv.put("k", "first");
    const leader = members.find(({ replica }) => replica.status().role === "leader");
    assert.ok(leader);
    const followers = members.filter((member) => member !== leader);
    const haveNextPut = async () => {
      await sleep(2000);
      const revision = await leader.cluster.kv.put("k", "next");
      await sleep(10);
      return followers.map(({ parts }) => parts.store.store.revision === revision);
    };
    assert.deepEqual(await haveNextPut(), [false, false]);

    const stop = new AbortController();
    for (const { cluster } of followers.slice(0, 1))
      collect(cluster.kv.watch("k", { signal: stop.signal }), shownValue);
    assert.deepEqual(await haveNextPut(), [true, false]);
    assert.deepEqual(await haveNextPut(), [true, false]);

    stop.abort();
    assert.deepEqual(await haveNextPut(), [false, false]);

    followers[1]?.port.store.reads.peek(() => {});
    assert.deepEqual(await haveNextPut(), [false, true]);
    await sleep(60_000);
    assert.deepEqual(await haveNextPut(), [false, false]);
  }));

test("a program that changes the bytes of an item doesn't change those of another watch", () =>
  withKeys(async ({ leader: { kv }, sleep }) => {
    const [one, other] = [kv.watch("k"), kv.watch("k")];
    collect(one, ({ item }) => [item?.bytes.fill(0), item?.keyBytes.fill(0)]);
    const seen = collect(other, ({ item }) => [item?.key, item?.value]);
    await kv.put("k", "value");
    await sleep(100);
    assert.deepEqual(seen, [["k", "value"]]);
  }));

test("keyBytes tells deleted keys apart that aren't UTF-8, and is a hidden copy", () =>
  withKeys(async ({ leader: { kv }, sleep }) => {
    const [one, other] = [kv.watch({ prefix: "u" }), kv.watch({ prefix: "u" })];
    collect(one, ({ keyBytes }) => keyBytes.fill(0));
    const seen = collect(other, (change) => [change.keyBytes[1], change]);
    await kv.put(Uint8Array.of(0x75, 0x80), "a");
    const revision = (await kv.put(Uint8Array.of(0x75, 0x81), "b")) + 1;
    await kv.delete({ prefix: "u" });
    await sleep(100);
    const deletion = { key: "u\ufffd", revision, item: undefined };
    assert.deepEqual(seen.slice(2), [
      [0x80, deletion],
      [0x81, deletion],
    ]);
  }));

test("a watch on a member that is behind has no earlier change", () =>
  withKeys(async ({ stage, leader, follower, followerId, sleep }) => {
    stage.network.isolate(followerId);
    await leader.kv.put("k", "before");
    const seen = collect(follower.kv.watch("k"), shownValue);
    const timedOut = follower.kv.put("k", "never", { timeoutMs: 100 });
    await assert.rejects(timedOut, { name: "NotDone" });
    await sleep(70_000);
    stage.network.heal();
    await follower.kv.put("k", "after");
    await sleep(100);
    assert.deepEqual(seen, ["after"]);
  }));

test("a quiet watch of a client outlasts a compaction and a lost connection", () =>
  withKeys(async ({ stage, leader, client, execute, sleep }) => {
    const seen = collect(client.kv.watch("quiet"), shownValue);
    await sleep(100);
    for (let round = 0; round < 2; round++) {
      await leader.kv.put("busy", "1");
      await execute({ kind: "compact", revision: await leader.kv.put("busy", "2") });
      await sleep(600);
      for (const [connection, ends] of stage.connections) connection.break(ends);
      await sleep(1000);
    }
    await client.kv.put("quiet", "at last");
    await sleep(100);
    assert.deepEqual(seen, ["at last"]);
  }));

test("a watch doesn't show the key of a lock that was released at the compacted revision", () =>
  withKeys(async ({ leader, execute }) => {
    const lock = await leader.lock("a/1");
    await lock.release();
    const revision = lock.token + 1;
    await execute({ kind: "compact", revision });
    const changes = leader.kv.watch({ prefix: "a/" }, { revision });
    await assert.rejects(changes.next(), { reason: "compacted" });
  }));

test("a revision is yielded whole, however far apart its watched changes are", () =>
  withKeys(async ({ clientPort, execute }) => {
    const others = Array.from({ length: 9000 }, (_, at) => `other/${at}`);
    const success = ["w/1", ...others, "w/2"].map(
      (key) => ({ kind: "put", key: bytesOf(key) }) as const,
    );
    await execute({ kind: "txn", success });
    const request = { key: bytesOf("w/"), rangeEnd: bytesOf("w0"), startRevision: 2 };
    for await (const { events } of clientPort.store.watch(request, new AbortController().signal)) {
      if (events.length === 0) continue;
      assert.equal(events.length, 2);
      break;
    }
  }));

test("a reader that is behind gets more per round trip, unless it is slow", () =>
  withKeys(async ({ clientPort, execute, sleep }) => {
    const put = { kind: "put", key: bytesOf("k"), value: new Uint8Array(1 << 16) } as const;
    for (let nth = 0; nth < 15; nth++) await execute(put);
    const sizesAt = async (pauseMs: number): Promise<number[]> => {
      const sizes: number[] = [];
      const request = { key: put.key, startRevision: 2 };
      const { signal } = new AbortController();
      for await (const { events, revision } of clientPort.store.watch(request, signal)) {
        sizes.push(events.length);
        if (revision === 16) break;
        await sleep(pauseMs);
      }
      return sizes;
    };
    await sleep(100);
    assert.deepEqual(await sizesAt(0), [1, 2, 4, 8]);
    assert.deepEqual(await sizesAt(1500), Array(15).fill(1));
  }));

test("a watch that is never read, or is aborted between two reads, keeps no listener", () =>
  withKeys(async ({ stage, follower, client, sleep }) => {
    for (const { kv } of [follower, client]) {
      const stop = new AbortController();
      const { signal } = stop;
      kv.watch("k", { signal });
      await kv.put("k", "1");
      assert.equal(getEventListeners(signal, "abort").length, 0);

      const changes = kv.watch("k", { signal });
      await kv.put("k", "2");
      await changes.next();
      stop.abort();
      assert.equal(getEventListeners(signal, "abort").length, 0);
    }
    await sleep(100);
    const { packets } = stage;
    await follower.kv.put("k", "3");
    await sleep(600);
    assert.equal(stage.packets, packets);
  }));

test("a watch goes on after a revision that creates and deletes a key", () =>
  withKeys(async ({ leader, client, execute, sleep }) => {
    const seen = [leader, client].map(({ kv }) => collect(kv.watch("k"), shownValue));
    await sleep(100);
    const key = bytesOf("k");
    await execute({
      kind: "txn",
      success: [
        { kind: "txn", success: [{ kind: "put", key, value: bytesOf("brief") }] },
        { kind: "txn", success: [{ kind: "delete-range", key }] },
      ],
    });
    await leader.kv.put("k", "next");
    await sleep(100);
    for (const values of seen) assert.deepEqual(values, ["brief", undefined, "next"]);
  }));

test("a map opens from the local copy while a watch waits for its start", () =>
  withKeys(async ({ stage, leader, follower, followerId, sleep }) => {
    await leader.kv.put("flags/k", "1");
    await sleep(1000);
    for (const id of [1, 2, 3]) if (id !== followerId) await stage.close(id);
    collect(follower.kv.watch("other"), shownValue);
    assert.equal((await follower.map("flags")).get("k"), 1);
  }));
