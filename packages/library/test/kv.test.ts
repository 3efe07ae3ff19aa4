/** The store as programs see it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { MARK_LEASE_MIN } from "@holdfast/kv";
import { Unknown } from "../src/errors.ts";
import { type Kv, KvHandle } from "../src/handle/kv.ts";
import { Publisher } from "../src/handle/publisher.ts";
import { slotKey } from "../src/schedules/record-keys.ts";
import type { StorePort } from "../src/store-port.ts";
import { play, type Scene } from "./recipes-scene.ts";

function open(stage: Scene, wrap = (port: StorePort): StorePort => port): Kv {
  const { port, clock, recipes } = stage.open();
  let leaseId = 0n;
  const platform = {
    store: wrap(port),
    clock,
    date: () => stage.now,
    createController: () => new AbortController(),
    drawLeaseId: () => ++leaseId,
    holder: "test",
  };
  return new KvHandle(platform, new AbortController().signal, recipes, new Publisher(undefined));
}

test("keys and values are text or bytes", () =>
  play(async (stage) => {
    const kv = open(stage);
    const revision = await kv.put("names/é", "Zoë");
    const item = await kv.get(Buffer.from("names/é"));
    assert.deepEqual([item?.key, item?.value, item?.revision], ["names/é", "Zoë", revision]);

    await kv.put("names/raw", Uint8Array.of(0xff, 0));
    assert.deepEqual((await kv.get("names/raw"))?.bytes, Uint8Array.of(0xff, 0));
    assert.equal(await kv.get("names"), undefined);
  }));

test("a put is one plain command, and puts in flight keep their values", () =>
  play(async (stage) => {
    const sent: string[] = [];
    const kv = open(stage, (port) => {
      const execute = port.execute.bind(port);
      port.execute = (command, options) => {
        sent.push(command.kind);
        return execute(command, options);
      };
      return port;
    });
    // Short values share memory, and these fill several blocks of it.
    const values = Array.from({ length: 40 }, (_, at) =>
      `${at}${at % 5 ? "-" : "é"}`.repeat(10 * at),
    );
    await Promise.all(values.map((value, at) => kv.put(`k${10 + at}`, value)));
    assert.deepEqual(sent, new Array(values.length).fill("put"));
    assert.deepEqual(
      (await kv.list({ prefix: "k" })).map(({ value }) => value),
      values,
    );
  }));

test("a prefix means all keys that begin with it", () =>
  play(async (stage) => {
    const kv = open(stage);
    for (const key of ["a", "a/1", "a/2", "a0", "b"]) await kv.put(key, key);
    const keysOf = async (prefix: string | Uint8Array): Promise<string[]> =>
      (await kv.list({ prefix })).map(({ key }) => key);
    assert.deepEqual(await keysOf("a/"), ["a/1", "a/2"]);
    assert.deepEqual(await keysOf(""), ["a", "a/1", "a/2", "a0", "b"]);
    assert.deepEqual(await keysOf(Uint8Array.of(0xff)), []);
    assert.equal((await kv.list({ prefix: "a" }, { limit: 2 })).length, 2);
    assert.equal(await kv.delete({ prefix: "a/" }), 2);
    assert.equal(await kv.delete("nothing"), 0);
  }));

test("a long list is read in pages, and yet as of one revision", () =>
  play(async (stage) => {
    const kv = open(stage);
    const keys = Array.from({ length: 25_000 }, (_, at) => `k${100_000 + at}`);
    for (const key of keys) await stage.put(key, "old");
    const listed = kv.list({ prefix: "k" });
    await stage.sleep(3);
    await stage.put("k124999", "new");
    await stage.put("k2", "new");
    const items = await listed;
    assert.deepEqual(
      items.map(({ key }) => key),
      keys,
    );
    assert.equal(items.at(-1)?.value, "old");
    assert.equal((await kv.list({ prefix: "k" }, { limit: 10_001 })).length, 10_001);
  }));

test("a long list is read again if its revision is compacted meanwhile", () =>
  play(async (stage) => {
    const kv = open(stage);
    for (let at = 0; at < 10_001; at++) await stage.put(`k${at}`, "old");
    const listed = kv.list({ prefix: "k" });
    await stage.sleep(1);
    await stage.put("k0", "new");
    const { revision } = stage.store.machine.store;
    await stage.store.apply({ kind: "compact", revision });
    const items = await listed;
    assert.deepEqual([items.length, items[0]?.value], [10_001, "new"]);
  }));

test("a transaction checks and changes at once", () =>
  play(async (stage) => {
    const kv = open(stage);
    const claim = (name: string) =>
      kv.txn({
        if: [{ key: "owner", revision: 0 }],
        do: [{ put: "owner", value: name }],
        else: [{ list: "owner" }],
      });
    assert.deepEqual(await claim("ann"), { succeeded: true, items: [[]], revision: 2 });
    const { succeeded, items, revision } = await claim("bob");
    assert.deepEqual([succeeded, items[0]?.[0]?.value, revision], [false, "ann", 2]);
    const free = { if: [{ key: "owner", value: "ann" }], do: [{ delete: "owner" }] };
    assert.equal((await kv.txn(free)).succeeded, true);
    assert.equal(await kv.get("owner"), undefined);
  }));

test("a key that is put with a lease ends with it", () =>
  play(async (stage) => {
    const kv = open(stage);
    const lease = await kv.lease({ ttlMs: 5000 });
    await kv.put("workers/7", "10.0.0.7", { lease });
    await stage.sleep(60_000);
    assert.equal((await kv.get("workers/7"))?.value, "10.0.0.7");
    assert.equal(lease.signal.aborted, false);

    await lease[Symbol.asyncDispose]();
    assert.equal(await kv.get("workers/7"), undefined);
    assert.equal(lease.signal.aborted, true);
    assert.deepEqual(await kv.list({ prefix: "" }), []);
  }));

test("a key with the lease of a process that has died is deleted in time", () =>
  play(async (stage) => {
    const worker = stage.open();
    const lease = await worker.recipes.lease({ ttlMs: 5000 });
    const kv = open(stage);
    await kv.put("workers/7", "10.0.0.7", { lease });
    worker.process.kill();
    await stage.sleep(7000);
    assert.equal(await kv.get("workers/7"), undefined);
  }));

test("only leases of this library can hold a key", () =>
  play(async (stage) => {
    const kv = open(stage);
    const lease = await kv.lease();
    // From JavaScript, or a copy.
    const copy = { ...lease, token: 1, signal: lease.signal };
    await assert.rejects(kv.put("a", "b", { lease: copy as never }), { code: "RAFT_CONFIG" });
  }));

test("a watch yields each change in order, also earlier ones", () =>
  play(async (stage) => {
    const kv = open(stage);
    const revision = await kv.put("flags/a", "1");
    await kv.put("other", "1");
    await kv.delete("flags/a");
    const seen: (string | undefined)[] = [];
    const stop = new AbortController();
    for await (const change of kv.watch({ prefix: "flags/" }, { revision, signal: stop.signal })) {
      seen.push(`${change.key}=${change.item?.value}`);
      if (seen.length === 2) stop.abort();
    }
    assert.deepEqual(seen, ["flags/a=1", "flags/a=undefined"]);
  }));

test("an outcome that comes late is what the call would have returned", () =>
  play(async (stage) => {
    const kv = open(stage, (port) => ({
      execute: async (command) => {
        const response = await port.execute(command);
        throw new Unknown("No answer in time", { outcome: async () => response });
      },
      range: (request) => port.range(request),
      watch: (request, signal) => port.watch(request, signal),
    }));
    const ended = await kv.lease();
    await ended.release();
    const outcomeOf = (call: Promise<unknown>): Promise<unknown> =>
      call.then(
        () => assert.fail("It has an answer"),
        (error: Unknown) => error.outcome(),
      );
    assert.equal(await outcomeOf(kv.put("a", "1")), 4);
    assert.deepEqual(await outcomeOf(kv.txn({})), { succeeded: true, items: [], revision: 4 });
    assert.equal(await outcomeOf(kv.delete("a")), 1);
    await assert.rejects(outcomeOf(kv.put("a", "1", { lease: ended })), { name: "Refused" });
  }));

test("one time limit covers all pages of a list", () =>
  play(async (stage) => {
    for (let at = 0; at < 10; at++) await stage.put(`k${at}`, "1");
    const kv = open(stage, (port) => ({
      execute: (command) => port.execute(command),
      range: async (request, options) => {
        await stage.sleep(400);
        return port.range({ ...request, limit: 1 }, options);
      },
      watch: (request, signal) => port.watch(request, signal),
    }));
    await assert.rejects(kv.list({ prefix: "k" }, { timeoutMs: 1000 }), { name: "NotDone" });
    assert.ok(stage.now < 1300);
  }));

test("a list of all keys fetches no history of a schedule, and reads at one revision", () =>
  play(async (stage) => {
    const lease = MARK_LEASE_MIN;
    await stage.store.apply({ kind: "lease-grant", id: lease, ttl: 3600 });
    for (let nth = 0; nth < 50; nth++)
      await stage.store.apply({ kind: "put", key: slotKey(1, `o${nth}`), lease });
    const [writer, afterHistories] = [open(stage), Uint8Array.of(0xff, 0xff)];
    let fetched = 0;
    const kv = open(stage, (port) => {
      const range = port.range.bind(port);
      port.range = async (request, options) => {
        const answer = await range(request, options);
        fetched += answer.kvs.length;
        await writer.put(afterHistories, "changed");
        return answer;
      };
      return port;
    });
    await writer.put("a", "first");

    for (const limit of [0, 10]) {
      await writer.put(afterHistories, "last");
      fetched = 0;
      const values = (await kv.list({ prefix: "" }, { limit })).map(({ value }) => value);
      assert.deepEqual([values, fetched], [["first", "last"], 2]);
    }
  }));
