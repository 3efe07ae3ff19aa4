/** Reads of values on disk hold a bounded number of bytes, and stop with their callers. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command, Operation } from "@holdfast/kv";
import { isBlank, OWNER } from "@holdfast/kv";
import { JoinedSignal } from "@holdfast/library";
import { bytes, KEYS, withCached } from "./cache-scene.ts";
import { ADDRESSES, withClients } from "./client-scene.ts";
import { withKeys } from "./keys-scene.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

type Scene = Parameters<typeof withCached>[1];

const COUNT = 24;
const TEXT = "x".repeat(100_000);
const LARGE = { key: bytes("large/"), rangeEnd: bytes("large0") };
const PREFIX = { prefix: "large/" };
const SORT = { kind: "range", ...LARGE, sortTarget: "value", limit: 1 } as const;
const COMPARE = { ...LARGE, target: "value", result: "greater", operand: bytes("!") } as const;
const PUT = { kind: "put", key: bytes("written") } as const;
const keyAt = (nth: number): string => `large/${nth + 10}`;

/** Members with 6 MB on their disks. Each of those values takes a read of its own. */
function withLarge(scene: Scene, ids = [1]): Promise<void> {
  return withCached(ids, async (all, stage) => {
    const { kv } = all.at(1).cluster;
    for (let nth = 0; nth < COUNT; nth++) await kv.put(keyAt(nth), "1".repeat(250_000));
    await all.save();
    await scene(all, stage);
  });
}

test("cache-11 each kind of read stops when its caller has given up", (t) =>
  withLarge(async (all, { clock }) => {
    const { cluster, port, parts } = all.at(1);
    const { store } = port;
    const revision = store.local.revision - 4;
    all.slowDown(1, 200);
    const { mock } = t.mock.method(parts.store.cache?.source ?? assert.fail("no source"), "read");
    const each = (read: (key: string) => Promise<unknown>) =>
      Promise.all(Array.from({ length: 5 }, (_, nth) => read(keyAt(nth))));
    const stream = (request: typeof LARGE, signal: JoinedSignal) =>
      store.reads.stream(request, store.contextOf({ signal }), { bytesMax: 1e9 });
    const reads: Record<string, (signal: JoinedSignal) => Promise<unknown>> = {
      list: (signal) => cluster.kv.list(PREFIX, { signal }),
      timeout: () => cluster.kv.list(PREFIX, { timeoutMs: 250 }),
      gets: (signal) => each((key) => cluster.kv.get(key, { signal })),
      watches: (signal) => each(() => cluster.kv.watch(PREFIX, { revision, signal }).next()),
      ranges: (signal) => each(() => stream(LARGE, signal)),
      sort: (signal) => stream(SORT, signal),
      query: (signal) =>
        store.reads.query({ compare: [COMPARE] }, store.contextOf({ signal }), false),
      write: (signal) => store.execute({ kind: "txn", success: [PUT, SORT] }, { signal }),
      hash: (signal) => store.reads.hash(0, signal),
    };

    for (const [name, read] of Object.entries(reads)) {
      const [signal, before] = [new JoinedSignal(), mock.callCount()];
      const ended = read(signal).catch((error) => assert.equal(error.name, "NotDone"));
      await clock.sleep(250);
      signal.fire();
      const atEnd = mock.callCount();
      await Promise.all([ended, clock.sleep(5000)]);

      assert.ok(atEnd > before, `${name} hasn't begun`);
      assert.equal(mock.callCount(), atEnd, `${name} has gone on`);
    }
  }));

test("cache-11 of many reads that wait for the disk, only three have memory for values", () =>
  withLarge(async (all, { clock }) => {
    const { reads, revision } = all.at(1).port.store.local;
    all.slowDown(1, 100);
    const pages = Array.from({ length: 10 }, () => {
      const kvs: { readonly value: Uint8Array }[] = [];
      reads.part({ ...LARGE, revision }, (_, copy) => kvs.push(copy()) < 3);
      return kvs;
    });
    const filled = () => pages.map((kvs) => kvs.filter(({ value }) => !isBlank(value)).length);

    assert.deepEqual(filled(), Array(10).fill(0));
    while (filled().some((count) => count < 3)) {
      await clock.sleep(100);
      assert.ok(filled().filter((count) => count > 0 && count < 3).length <= 3, String(filled()));
    }
  }));

test("cache-11 a large read waits until earlier responses are sent, but only for a second", () =>
  withLarge(async (all, { clock }) => {
    const { store } = all.at(1).port;
    const read = async (ranges: number, signal = new JoinedSignal()): Promise<number> => {
      const began = clock.now();
      const success = Array(ranges).fill({ kind: "range", ...LARGE });
      await store.reads.query({ success }, store.contextOf({ signal }), true);
      return Math.round((clock.now() - began) / 100) * 100;
    };
    const sent = new JoinedSignal();
    await read(12, sent);
    clock.setTimer(300, sent.fire);

    assert.deepEqual([await read(12), await read(1), await read(1)], [300, 1000, 0]);
  }));

test("cache-12 a write that would read too much is refused before the log, but applied in it", () =>
  withLarge(
    async (all) => {
      const { port, parts, replica } = all.at(1);
      const { counts } = parts.store.cache ?? assert.fail("no cache");
      const sorts: Operation[] = Array(12).fill(SORT);
      const compares: Command = { kind: "txn", compare: Array(12).fill(COMPARE), success: [PUT] };
      const copy = { kind: "put", key: bytes(keyAt(0)), ignoreValue: true } as const;
      const copies = [0, 1, 2, 3, 4].map((nth) => ({ ...copy, key: bytes(keyAt(nth)) }));
      const lists: Operation[] = Array(44).fill({ kind: "range", ...LARGE });
      const deletion = { kind: "delete-range", ...LARGE, prevKv: true } as const;
      const writes: Command[] = [
        compares,
        { kind: "txn", success: [PUT, ...sorts] },
        { kind: "txn", success: [PUT], failure: [{ kind: "txn", success: sorts }] },
        { kind: "txn", success: [...sorts.slice(1), ...copies] },
        { kind: "txn", success: [...lists, deletion] },
        ...(["key", "create", "mod", "version", "value"] as const).map((sortTarget): Command => {
          const sorted = { ...SORT, sortTarget, sortOrder: "descend", limit: COUNT - 1 } as const;
          return { kind: "txn", success: [PUT, ...lists, sorted] };
        }),
      ];
      const before = [counts.read, replica.status().applied];

      for (const write of writes) {
        const refused = { name: "NotDone", reason: "too-large", message: /fewer keys/ };
        await assert.rejects(port.store.execute(write), refused);
      }

      assert.deepEqual([counts.read, replica.status().applied], before);
      // A member of an earlier release proposes it without that check.
      await replica.propose(parts.storeCommand(compares, OWNER));
      assert.equal((await port.store.range({ key: PUT.key })).count, 1);
      const fitting: Command = { kind: "txn", success: [SORT, deletion, ...lists] };
      assert.equal((await port.store.execute(fitting)).kind, "txn");
    },
    [1, 2, 3],
  ));

/** Three members whose handles and clients get 1 MB for reads, with 24 values of 100 kB. */
async function startSmall(stage: MemberScene) {
  stage.listBytesMax = 1e6;
  stage.memory = { responseBytesMax: 1e6 };
  const [one, other] = await stage.startAll();
  const revisions: number[] = [];
  for (let nth = 0; nth < COUNT; nth++)
    revisions.push(await other.cluster.kv.put(keyAt(nth), `"${TEXT}"`));
  return { ...one, writer: other.cluster, revisions };
}

test("cache-11 watches of different large changes share the memory, and small changes pass", () =>
  withMembers(async (stage) => {
    const { cluster, revisions } = await startSmall(stage);
    const { kv } = cluster;
    const countServed = async (starts: readonly number[], signal: JoinedSignal) => {
      const firsts = starts.map((revision) =>
        kv
          .watch({ prefix: "" }, { revision, signal })
          .next()
          .catch(({ reason }) => assert.equal(reason, "overloaded")),
      );
      return (await Promise.all(firsts)).filter(Boolean).length;
    };
    const [stuck, later] = [new JoinedSignal(), new JoinedSignal()];

    assert.equal(await countServed(revisions, stuck), 8);
    assert.equal(await countServed([await kv.put("small", "1")], stuck), 1);
    stuck.fire();
    assert.equal(await countServed(Array(30).fill(revisions[0]), later), 30);
    for (const revision of revisions)
      for await (const { key } of kv.watch(PREFIX, { revision }))
        if (key === keyAt(COUNT - 1)) break;
  }));

test("cache-11 open maps share the memory, and only the one that outgrows it is dropped", () =>
  withMembers(async (stage) => {
    const { cluster, writer } = await startSmall(stage);
    const put = (name: string, count: number) =>
      writer.kv.txn({
        do: Array.from({ length: count }, (_, nth) => ({
          put: `${name}/${nth}`,
          value: `"${TEXT}"`,
        })),
      });
    const tooLarge = { name: "NotDone", reason: "too-large" };
    for (const name of "abc") await put(name, 4);
    const [steady, growing] = [await cluster.map("a"), await cluster.map("b")];
    await assert.rejects(cluster.map("c"), tooLarge);
    await put("a", 4);

    const change = growing.changes()[Symbol.asyncIterator]().next();
    await Promise.all([assert.rejects(change, tooLarge), put("b", 6)]);

    assert.throws(() => growing.get("0"), tooLarge);
    await steady.set("0", TEXT);
    assert.equal(await growing.delete("5"), true);
    assert.deepEqual([steady.size, (await cluster.map("b")).size], [4, 5]);
  }));

test("cache-11 clients that stand still hold one share of a member's memory, and get all later", () =>
  withClients(1, async (stage) => {
    const { port, revisions } = await startSmall(stage);
    const stores = Array.from({ length: 6 }, () => stage.connect(ADDRESSES.slice(0, 1)).store);
    for (const store of stores) await store.range(PUT);
    const signal = new JoinedSignal();
    const reads = stores.flatMap((store) =>
      revisions.slice(0, 8).map(async (startRevision, nth) => {
        const key = bytes(keyAt(nth));
        if (nth % 2 === 0) return (await store.range({ key }, { timeoutMs: 60_000 })).kvs[0];
        for await (const { events } of store.watch({ key, startRevision }, signal))
          return events[0]?.kv;
        return undefined;
      }),
    );
    await stage.clock.sleep(0.5);
    for (const connection of stage.connections.keys())
      Object.assign(connection, { hasBackpressure: true, heldUntil: stage.clock.now() + 500 });

    await stage.clock.sleep(400);

    assert.ok(
      port.unsent.heldBytes > 5e5 && port.unsent.heldBytes < 1.2e6,
      `${port.unsent.heldBytes}`,
    );
    for (const kv of await Promise.all(reads)) assert.equal(kv?.value.length, TEXT.length + 2);
    assert.equal(port.unsent.heldBytes, 0);
  }));

test("lists and maps that don't fit the memory are refused, and pages of them are read", () =>
  withLarge(
    async (all, stage) => {
      stage.listBytesMax = 3e6;
      await all.crash(1);
      const { cluster } = await all.start(1);
      const page = () =>
        cluster.kv.list(PREFIX, { limit: 12 }).then(
          ({ length }) => length,
          ({ reason }) => reason,
        );

      const refused = { name: "NotDone", reason: "too-large", message: /limit and after/ };
      await assert.rejects(cluster.kv.list(PREFIX), refused);
      await assert.rejects(cluster.map("large"), refused);
      assert.deepEqual(await Promise.all([page(), page()]), [12, "overloaded"]);
      assert.equal(await page(), 12);
    },
    [1, 2, 3],
  ));

test("kv.list reads page by page with after, and no page has the keys of locks", () =>
  withKeys(async ({ follower, client }) => {
    for (const key of KEYS) await follower.kv.put(key, "");
    await follower.lock("key/lock");
    for (const { kv } of [follower, client]) {
      const list = async (after?: string | Uint8Array) =>
        (await kv.list({ prefix: "key/" }, { limit: 7, after })).map(({ key }) => key);
      const found: string[] = [];

      for (let page = await list(); page.length > 0; page = await list(page.at(-1)))
        found.push(...page);

      assert.deepEqual(found, KEYS);
      for (const after of ["", "a", "key/"]) assert.deepEqual(await list(after), KEYS.slice(0, 7));
      for (const after of ["key0", "z"]) assert.deepEqual(await list(after), []);
      assert.deepEqual(await list(bytes("key/285")), ["key/29"]);
      assert.equal((await kv.list("key/12", { after: "key/11" })).length, 1);
      assert.equal((await kv.list("key/12", { after: "key/12" })).length, 0);
      await assert.rejects(list(7 as never), { message: /after.*must be text or bytes/ });
    }
  }));

test("cache-11 watches hold one copy of a large value, until a reader uses its bytes", (t) =>
  withLarge(async (all) => {
    const { cluster, port } = all.at(1);
    const revision = port.store.local.revision - 4;
    const request = { ...LARGE, startRevision: revision };
    const watches = Array.from({ length: 12 }, () =>
      port.store.reads.openWatch(request, port.store.root),
    );
    const values = new Set<unknown>();
    for (const watch of watches) {
      await watch.read();
      const batch = await watch.read();
      values.add("events" in batch && batch.events[0]?.kv.value);
    }
    assert.equal(values.size, 1);

    const copies = t.mock.method([...values][0] as Uint8Array, "slice").mock;
    const next = async () => (await cluster.kv.watch(PREFIX, { revision }).next()).value?.item;
    const [one, other] = [await next(), await next()];
    assert.deepEqual([one?.value.length, copies.callCount()], [250_000, 0]);
    one?.bytes.fill(0x32);
    assert.deepEqual([one?.value[0], other?.value[0], copies.callCount()], ["2", "1", 1]);
    assert.deepEqual(other, await cluster.kv.get(other?.key ?? ""));
  }));

test("cache-11 stuck watches read ahead only 32 MiB together, and the others go on", () =>
  withCached([1], async (all) => {
    const { cluster, port } = all.at(1);
    const request = { ...LARGE, startRevision: port.store.local.revision + 1 };
    for (let nth = 0; nth < 7; nth++) await cluster.kv.put(keyAt(nth), new Uint8Array(1 << 16));
    const sizeOfThirdItem = async (signal: JoinedSignal) => {
      const items = port.store.watch(request, signal)[Symbol.asyncIterator]();
      await items.next();
      await items.next();
      return (await items.next()).value.events.length;
    };

    const stuck = new JoinedSignal();
    for (let nth = 0; nth < 128; nth++) assert.equal(await sizeOfThirdItem(stuck), 4);
    assert.equal(await sizeOfThirdItem(stuck), 1);
    stuck.fire();
    assert.equal(await sizeOfThirdItem(new JoinedSignal()), 4);
  }));
