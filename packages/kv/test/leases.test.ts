/** What can be read about leases. The property tests cover what commands do with them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Store } from "@holdfast/kv";

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

test("a lease says how long it still lives, and which keys it has", async () => {
  const store = new Store();
  store.apply({ kind: "lease-grant", id: 7n, ttl: 10 }, 500);
  store.apply({ kind: "lease-grant", id: -3n, ttl: 5 }, 500);
  for (const key of ["b", "c", "a"]) {
    store.apply({ kind: "put", key: bytes(key), lease: 7n }, 500);
  }
  store.apply({ kind: "put", key: bytes("c"), lease: -3n }, 1000);
  store.apply({ kind: "put", key: bytes("b") }, 3600);
  const status = { id: 7n, ttl: 6, grantedTtl: 10, deadlineMs: 10_500, keys: [bytes("a")] };
  assert.deepEqual(store.leases.lease(7n), status);
  assert.equal(store.leases.lease(8n), undefined);
  assert.deepEqual(store.leases.leaseIds(), [-3n, 7n]);

  const copy = new Store();
  await copy.restore(
    (async function* () {
      yield* store.snapshot();
    })(),
  );
  assert.deepEqual(copy.leases.lease(7n), status);
});

test("a renewal of too many leases is refused, because it would stop all members", () => {
  const renew = (count: number) =>
    new Store().apply(
      {
        kind: "lease-renew",
        runs: [
          { id: 1n, count },
          { id: -9n, count: 1 },
        ],
      },
      0,
    );
  assert.equal(renew(16_383)?.kind, "lease-renew");
  assert.deepEqual(renew(16_384), { kind: "refused", error: "malformed", revision: 1 });
});

test("a chunk of a snapshot and a batch of a watch end with the value that exceeds their size", () => {
  const store = new Store();
  const value = new Uint8Array(300_000);
  for (let at = 0; at < 20; at++) {
    store.apply({ kind: "put", key: bytes(`${at}`), value }, 0);
  }
  for (const chunk of store.snapshot()) assert.ok(chunk.length < 400_000, `${chunk.length} bytes`);
  const watch = store.watch(
    { key: bytes("0"), rangeEnd: Uint8Array.of(0), startRevision: 1 },
    () => {},
  );
  let events = 0;
  for (let hasMore = true; hasMore; ) {
    const batch = watch.read();
    assert.ok("events" in batch && batch.events.length <= 4);
    assert.equal(batch.isPartial, false, "each revision has one change");
    events += batch.events.length;
    hasMore = batch.hasMore;
  }
  assert.equal(events, 20);
});

test("a lease forgets keys that were deleted and compacted, also if their place is used again", () => {
  const store = new Store();
  store.apply({ kind: "lease-grant", id: 7n, ttl: 10 }, 0);
  for (const key of ["a", "b"]) store.apply({ kind: "put", key: bytes(key), lease: 7n }, 0);
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
  store.apply({ kind: "delete-range", ...all }, 0);
  store.apply({ kind: "put", key: bytes("x") }, 0);
  store.apply({ kind: "compact", revision: store.revision }, 0);
  while (!store.clean(100)) {
    // Until all is free.
  }
  assert.deepEqual(store.leases.lease(7n)?.keys, []);
  store.apply({ kind: "put", key: bytes("c") }, 0);

  const { revision } = store;
  store.apply({ kind: "lease-revoke", id: 7n }, 0);

  assert.equal(store.revision, revision, "nothing was deleted");
  const range = store.range(all);
  assert.equal("count" in range && range.count, 2);
});

test("a revoked lease leaves no deadline, for which the leader would tick", () => {
  const store = new Store();
  store.apply({ kind: "lease-grant", id: 1n, ttl: 5 }, 0);
  store.apply({ kind: "lease-grant", id: 2n, ttl: 9 }, 0);
  const deadlines = [1n, 2n].map((id) => {
    store.apply({ kind: "lease-revoke", id }, 0);
    return store.deadlineMs;
  });
  assert.deepEqual(deadlines, [9000, Number.POSITIVE_INFINITY]);
});
