/** Which revisions a store refuses after a recovery with unconfirmed commands. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Store } from "@holdfast/kv";

const FLOOR = 100;

/** Puts at revisions 2 to 4, leases that expire at 5 and 6, and a put at 7. */
function scene(): Store {
  const store = new Store();
  for (const id of [1n, 2n]) store.apply({ kind: "lease-grant", id, ttl: 5 * Number(id) }, 0);
  for (const lease of [1n, 2n, 0n])
    store.apply({ kind: "put", key: Buffer.from(`${lease}`), lease }, 0);
  for (const timeMs of [6000, 11_000]) store.expire(timeMs);
  store.apply({ kind: "put", key: Buffer.from("last") }, 11_000);
  assert.equal(store.revision, 7);
  return store;
}

function firstRefused(store: Store, from = 1): number {
  return store.watchableFrom(from) === from ? firstRefused(store, from + 1) : from;
}

test("recovery-6 the revisions of unconfirmed commands are refused, with the expiries among them", () => {
  const found = [0, 1, 2, 50].map((unconfirmed) => {
    const store = scene();
    store.skipTo(FLOOR, unconfirmed);
    return firstRefused(store);
  });
  assert.deepEqual(found, [8, 5, 4, 2]);
});

test("recovery-6 they end at a compaction, and at an earlier recovery", () => {
  const store = scene();
  store.apply({ kind: "compact", revision: 4 }, 11_000);
  store.skipTo(FLOOR, 50);
  assert.equal(store.watchableFrom(4), FLOOR);

  store.apply({ kind: "put", key: Buffer.from("later") }, 11_000);
  store.skipTo(1e15, 50);
  assert.equal(firstRefused(store, FLOOR), FLOOR + 1);
});
