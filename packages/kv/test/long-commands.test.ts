/** Commands that change many keys: they pause, and readers see all of their changes or none. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, type CommandResponse, Store, type WatchEvent } from "@holdfast/kv";

const KEYS = 5000;
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const NOTHING = new Uint8Array();

/** Keys that aren't added in their order. */
function keyAt(at: number): Uint8Array {
  return Buffer.from(`key-${String((at * 7919) % KEYS).padStart(4, "0")}`);
}

function storeWithKeys(lease = 0n): Store {
  const store = new Store();
  store.apply({ kind: "lease-grant", id: 5n, ttl: 10 }, 0);
  for (let at = 0; at < KEYS; at++) {
    store.apply({ kind: "put", key: keyAt(at), value: NOTHING, lease }, 0);
  }
  return store;
}

/** Carries out a command, and checks at each pause that readers see the state before it. */
function applyLong(store: Store, command: Command, timeMs: number): CommandResponse {
  const { revision } = store;
  let pauses = 0;
  let response = store.apply(command, timeMs);
  for (; response === undefined; response = store.resume()) {
    pauses++;
    assert.equal(store.revision, revision);
    const range = store.range({ ...ALL, countOnly: true });
    assert.ok("count" in range && range.count === KEYS, "a part of the command is visible");
    store.clean(100);
  }
  assert.ok(pauses >= 4, `${pauses} pauses`);
  return response;
}

function countOf(store: Store): number {
  const range = store.range({ ...ALL, countOnly: true });
  return "count" in range ? range.count : Number.NaN;
}

test("deleting many keys pauses, and is one revision", () => {
  const store = storeWithKeys();
  const response = applyLong(store, { kind: "delete-range", ...ALL }, 0);
  assert.deepEqual(response, {
    kind: "delete-range",
    deleted: KEYS,
    prevKvs: [],
    revision: KEYS + 2,
  });
  assert.equal(countOf(store), 0);
});

test("a transaction that deletes many keys pauses, and its later operations see that", () => {
  const store = storeWithKeys();
  const range = { kind: "range", ...ALL } as const;
  const response = applyLong(
    store,
    { kind: "txn", success: [{ kind: "delete-range", ...ALL }, range] },
    0,
  );
  assert.ok(response.kind === "txn");
  assert.deepEqual(response.responses[1], { kind: "range", kvs: [], more: false, count: 0 });
});

test("the end of a lease with many keys pauses, and deletes them in their order", () => {
  const store = storeWithKeys(5n);
  const watch = store.watch({ ...ALL, startRevision: store.revision + 1 }, () => {});
  // The command comes after the lease has ended.
  const command = { kind: "put", key: Uint8Array.of(1), value: NOTHING } as const;
  assert.equal(applyLong(store, command, 10_000).revision, KEYS + 3);
  assert.equal(countOf(store), 1);
  const events: WatchEvent[] = [];
  for (let hasMore = true; hasMore; ) {
    const batch = watch.read();
    assert.ok("events" in batch);
    assert.equal(batch.isPartial, batch.hasMore, "the keys of the lease are one revision");
    events.push(...batch.events);
    hasMore = batch.hasMore;
  }
  assert.equal(events.length, KEYS + 1);
  const deleted = events.slice(0, KEYS).map(({ kv }) => Buffer.from(kv.key).toString());
  assert.deepEqual(deleted, deleted.toSorted());
});

test("a transaction pauses, too, if each of its operations deletes only some keys", () => {
  const store = storeWithKeys();
  const success = Array.from({ length: 10 }, (_, at) => ({
    kind: "delete-range" as const,
    key: Buffer.from(`key-${String(at * 500).padStart(4, "0")}`),
    rangeEnd: Buffer.from(`key-${String(at * 500 + 500).padStart(4, "0")}`),
  }));
  applyLong(store, { kind: "txn", success }, 0);
  assert.equal(countOf(store), 0);
});

test("short commands never pause, however many there are", () => {
  const store = storeWithKeys();
  for (let at = 0; at < KEYS; at++) {
    const [key, rangeEnd] = [keyAt(at), Buffer.concat([keyAt(at), Buffer.of(0)])];
    const response = store.apply({ kind: "delete-range", key, rangeEnd }, 0);
    assert.ok(response !== undefined, `the one for key ${at} paused`);
  }
});

test("the end of many leases without keys pauses, too", () => {
  const store = storeWithKeys();
  for (let id = 10n; id < 5010n; id++) store.apply({ kind: "lease-grant", id, ttl: 10 }, 0);
  let pauses = 0;
  for (let done = store.expire(10_000); done === undefined; done = store.resume()) pauses++;
  assert.ok(pauses >= 4, `${pauses} pauses`);
  assert.deepEqual(store.leases.leaseIds(), []);
});
