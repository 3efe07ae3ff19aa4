/** When to compact, and what happens if there is no space. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Store, StoreMachine } from "@holdfast/kv";

const KEY = Uint8Array.of(1);
const MIB = 1 << 20;

function put(store: Store, bytes: number): string | undefined {
  const response = store.apply({ kind: "put", key: KEY, value: new Uint8Array(bytes) }, 0);
  return response?.kind === "refused" ? response.error : response?.kind;
}

test("the store says how far to compact, so that a part of the history is left", () => {
  const store = new Store();
  assert.equal(store.compactionLeaving(0), 1);
  for (let at = 0; at < 100; at++) put(store, MIB / 10);
  assert.ok(store.sizes.historyBytes > 10 * MIB && store.sizes.historyBytes < 10.2 * MIB);
  assert.equal(store.compactionLeaving(20 * MIB), 2);

  const revision = store.compactionLeaving(4 * MIB);

  assert.ok(revision !== undefined && revision > 60 && revision < 80, `revision ${revision}`);
  store.apply({ kind: "compact", revision }, 0);
  assert.ok(store.sizes.historyBytes <= 4 * MIB && store.sizes.historyBytes > 2 * MIB);
  while (!store.clean(100)) {
    // Until all is free.
  }
  assert.ok(store.sizes.heldBytes < 6 * MIB, "the space of the older versions is free");
  const range = store.range({ key: KEY, revision });
  assert.ok("kvs" in range && range.kvs[0]?.modRevision === revision);
});

test("while a member has no space, puts are refused, and keys can be deleted", () => {
  const store = new Store();
  put(store, 1);
  const alarm = { kind: "alarm", member: 3, type: "nospace" } as const;
  store.apply({ ...alarm, action: "activate" }, 0);
  assert.equal(put(store, 1), "no-space");
  assert.equal(store.apply({ kind: "lease-grant", id: 1n, ttl: 5 }, 0)?.kind, "refused");
  assert.equal(store.apply({ kind: "delete-range", key: KEY }, 0)?.kind, "delete-range");
  store.apply({ ...alarm, action: "deactivate" }, 0);
  assert.equal(put(store, 1), "put");
});

test("while a member says that its data is corrupt, all commands are refused", () => {
  const store = new Store();
  store.apply({ kind: "alarm", action: "activate", member: 3, type: "corrupt" }, 0);
  assert.equal(put(store, 1), "corrupt");
  const deleted = store.apply({ kind: "delete-range", key: KEY }, 0);
  assert.equal(deleted?.kind === "refused" && deleted.error, "corrupt");
});

test("space is freed again after a snapshot that ended early, as on a full disk", () => {
  for (const chunks of [1, 2, 3]) {
    const machine = new StoreMachine({ pause: async () => {} });
    const { store } = machine;
    for (let at = 0; at < 50; at++) put(store, MIB / 10);
    let read = 0;

    for (const _ of machine.snapshot(() => {})) if (++read === chunks) break;

    store.apply({ kind: "compact", revision: store.revision }, 0);
    while (!store.clean(100)) {
      // Until all is free.
    }
    assert.ok(
      store.sizes.heldBytes < 3 * MIB,
      `after ${chunks} chunks, ${store.sizes.heldBytes} are held`,
    );
  }
});

test("space is freed after a compaction during a snapshot, though no command follows", async () => {
  const machine = new StoreMachine({ pause: () => turn() });
  const { store } = machine;
  for (let at = 0; at < 50; at++) put(store, MIB / 10);

  for (const _ of machine.snapshot(() => {})) {
    if (store.compactedRevision < 0) {
      store.apply({ kind: "compact", revision: store.revision }, 0);
    }
  }

  for (let turns = 0; turns < 100 && store.sizes.heldBytes > 3 * MIB; turns++) await turn();
  assert.ok(store.sizes.heldBytes < 3 * MIB, `${store.sizes.heldBytes} bytes are held`);
});
