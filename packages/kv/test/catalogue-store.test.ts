/** Known bugs of etcd's store, watches and leases: section J of the bug catalogue. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Command,
  type CommandResponse,
  type KeyRange,
  Store,
  type WatchEvent,
} from "@holdfast/kv";

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const put = (key: string, value = "", lease = 0n): Command => {
  return { kind: "put", key: bytes(key), value: bytes(value), lease };
};
const remove = (key: string): Command => ({ kind: "delete-range", key: bytes(key) });
const compact = (revision: number): Command => ({ kind: "compact", revision });

function send(store: Store, ...commands: readonly Command[]): readonly CommandResponse[] {
  return commands.map((command) => {
    const response = store.apply(command, 0);
    assert.ok(response !== undefined);
    return response;
  });
}

/** Small slabs, so that values are moved to free space. */
function storeWith(...commands: readonly Command[]): Store {
  const store = new Store({ slabBytes: 256 });
  send(store, ...commands);
  return store;
}

async function copyOf(chunks: Iterable<Uint8Array>): Promise<Store> {
  const copy = new Store({ slabBytes: 256 });
  await copy.restore(
    (async function* () {
      yield* chunks;
    })(),
  );
  return copy;
}

function cleanAll(store: Store): void {
  while (!store.clean(100)) {
    // Until all is free.
  }
}

function readAll(store: Store, revision?: number): readonly string[] {
  const range = store.range({ ...ALL, revision });
  assert.ok("kvs" in range);
  return range.kvs.map((kv) => `${Buffer.from(kv.key)}=${Buffer.from(kv.value)}`);
}

function textOf({ type, kv }: WatchEvent): string {
  return `${type} ${Buffer.from(kv.key)} ${kv.modRevision}`;
}

/** What a new watch of all keys reports at once. */
function eventsFrom(store: Store, startRevision: number): readonly string[] {
  const batch = store.watch({ ...ALL, startRevision }, () => {}).read();
  assert.ok("events" in batch);
  return batch.events.map(textOf);
}

test("J1, J7: a member that restores a snapshot gives the next change the revision that others give it", async () => {
  const store = storeWith(put("a"), remove("a"), compact(3));
  cleanAll(store);
  const copy = await copyOf(store.snapshot());
  assert.equal(copy.revision, 3);
  const [original, restored] = [send(store, put("b")), send(copy, put("b"))];
  assert.deepEqual(restored, original);
  assert.equal(restored[0]?.revision, 4);
});

test("J2, J14: values are found wherever they are moved, also in a store that was restored meanwhile", async () => {
  const store = storeWith();
  const expected: string[] = [];
  for (let at = 10; at < 90; at++) {
    send(store, put(`${at}`, `old ${at}`));
    if (at % 3 === 0) expected.push(`${at}=old ${at}`);
    else send(store, remove(`${at}`));
  }
  send(store, compact(store.revision));
  const { heldBytes } = store.sizes;
  for (let isClean = false; !isClean; ) {
    isClean = store.clean(7);
    assert.deepEqual(readAll(store), expected);
    assert.deepEqual(readAll(await copyOf(store.snapshot())), expected);
  }
  assert.ok(store.sizes.heldBytes < heldBytes / 2, "no space was freed");
});

test("J3, J5, J6: a slow watch gets each event once, and promises no revision before its events", () => {
  const store = storeWith();
  const watch = store.watch(ALL, () => {});
  const expected: string[] = [];
  // More than a batch holds.
  const keys = Array.from({ length: 1000 }, (_, at) => `${at}`);
  for (let revision = 2; revision < 8; revision++) {
    const success = keys.map((key) => ({ kind: "put", key: bytes(key) }) as const);
    send(store, { kind: "txn", success });
    expected.push(...keys.map((key) => `put ${key} ${revision}`));
  }
  const seen: string[] = [];
  let partial = 0;
  for (let hasMore = true; hasMore; ) {
    const batch = watch.read();
    assert.ok("events" in batch);
    seen.push(...batch.events.map(textOf));
    assert.ok(
      seen.length >= (batch.revision - 1) * keys.length,
      `promises ${batch.revision} too early`,
    );
    if (batch.isPartial) partial++;
    hasMore = batch.hasMore;
  }
  assert.deepEqual(seen, expected);
  assert.ok(partial > 0, "no batch ends within a revision");
});

test("J4, J11: a watch that starts in the future reports nothing from before", () => {
  const store = storeWith(put("a"));
  const watch = store.watch({ ...ALL, startRevision: 5 }, () => {});
  for (const expected of [[], [], ["put d 5"]]) {
    send(store, put(["b", "c", "d"][store.revision - 2] ?? ""));
    const batch = watch.read();
    assert.ok("events" in batch);
    assert.deepEqual(batch.events.map(textOf), expected);
  }
});

test("J8, J10: a watch can start at the compacted revision, and sees a deletion there", () => {
  const store = storeWith(put("a"), put("b"), remove("a"), put("c"), compact(4));
  cleanAll(store);
  assert.deepEqual(eventsFrom(store, 4), ["delete a 4", "put c 5"]);
  assert.deepEqual(readAll(store, 4), ["b="]);
});

test("J9: a transaction that reads a compacted revision is refused, whatever is left of it", () => {
  const read: Command = {
    kind: "txn",
    success: [
      { kind: "put", key: bytes("b") },
      { kind: "range", ...ALL, revision: 2 },
    ],
  };
  const store = storeWith(put("a", "1"), put("a", "2"), put("a", "3"), compact(3));
  const refused = { kind: "refused", error: "compacted", revision: 4 };
  assert.deepEqual(send(store, read), [refused]);
  cleanAll(store);
  assert.deepEqual(send(store, read), [refused]);
});

test("J12: space isn't used again while a snapshot needs what is there", async () => {
  const store = storeWith(put("a", "first"), put("b", "first"));
  const snapshot = store.snapshot();
  const chunks = [snapshot.next().value ?? new Uint8Array()];
  for (let nth = 0; nth < 50; nth++) send(store, put("a", `${nth}`), compact(store.revision + 1));
  cleanAll(store);
  const copy = await copyOf([...chunks, ...snapshot]);
  assert.deepEqual(readAll(copy), ["a=first", "b=first"]);
  assert.equal(copy.revision, 3);
});

test("J13: a lease whose time is over or that was revoked can't be kept alive", () => {
  const grant = { kind: "lease-grant", id: 7n, ttl: 5 } as const;
  const keepAlive = { kind: "lease-keep-alive", id: 7n } as const;
  const store = storeWith(grant, put("a", "", 7n));
  const gone = { kind: "lease-keep-alive", id: 7n, ttl: 0, revision: 3 };
  assert.deepEqual(store.apply(keepAlive, 5000), gone);
  assert.deepEqual(readAll(store), []);
  store.apply(grant, 5000);
  store.apply({ kind: "lease-revoke", id: 7n }, 5000);
  assert.deepEqual(store.apply(keepAlive, 5000), gone);
});

test("J16: an inner transaction needs the same permissions, and a watch those for its whole range", () => {
  const a = { key: bytes("a") };
  const store = storeWith(
    { kind: "user-add", name: "root" },
    { kind: "user-grant-role", user: "root", role: "root" },
    { kind: "user-add", name: "ann" },
    { kind: "role-add", name: "r" },
    { kind: "role-grant-permission", name: "r", permission: { type: "read", ...a } },
    { kind: "user-grant-role", user: "ann", role: "r" },
    { kind: "auth-enable" },
  );
  const caller = { user: "ann", authRevision: store.auth.revision };
  const inside = (range: KeyRange): CommandResponse | undefined => {
    const inner = { kind: "txn", success: [{ kind: "range", ...range }] } as const;
    return store.apply({ kind: "txn", success: [inner] }, 0, caller);
  };
  assert.equal(inside(a)?.kind, "txn");
  assert.deepEqual(inside(ALL), { kind: "refused", error: "permission-denied", revision: 1 });
  assert.equal(store.auth.whyNoAccess(caller, "read", a), undefined);
  const prefix = { ...a, rangeEnd: bytes("b") };
  assert.equal(store.auth.whyNoAccess(caller, "read", prefix), "permission-denied");
});
