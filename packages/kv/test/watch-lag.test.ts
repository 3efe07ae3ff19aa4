/** The compacted history that a store keeps for its open watches. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  CONVERTED,
  type Command,
  encodeCommand,
  Store,
  StoreMachine,
  type Watch,
  type WatchEvent,
} from "@holdfast/kv";

const key = Uint8Array.of(1);
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const VALUE = new Uint8Array(100_000);
const COMPACTED = { kind: "refused", error: "compacted" };
const LAG_BYTES = 3e6;
const lagBytesMax = () => LAG_BYTES;

function compact(store: Store): void {
  store.apply({ kind: "compact", revision: store.revision }, 0);
  while (!store.clean(1000));
}

function readAll(watch: Watch): WatchEvent[] {
  const batch = watch.read();
  assert.ok("events" in batch, "it was overtaken");
  return [...batch.events, ...(batch.hasMore ? readAll(watch) : [])];
}

test("Watch: an open one outlasts a compaction, and nothing else sees a difference", () => {
  const [store, unwatched] = [new Store({ lagBytesMax }), new Store()];
  const watch = store.watch({ key, prevKv: true }, () => {});
  for (const one of [store, unwatched]) one.apply({ kind: "put", key }, 0);
  readAll(watch);
  for (const one of [store, unwatched]) {
    one.apply({ kind: "put", key }, 0);
    one.apply({ kind: "delete-range", key }, 0);
    one.apply({ kind: "put", key }, 0);
    one.apply({ kind: "put", key }, 0);
    compact(one);
  }

  assert.deepEqual([...store.snapshot()], [...unwatched.snapshot()]);
  assert.deepEqual(store.range({ key, revision: 5 }), COMPACTED);
  assert.deepEqual(store.watch({ key, startRevision: 5 }, () => {}).read(), COMPACTED);
  const [atCompacted] = readAll(store.watch({ key, startRevision: 6, prevKv: true }, () => {}));
  assert.deepEqual([atCompacted?.kv.modRevision, atCompacted?.prevKv], [6, undefined]);
  assert.deepEqual(
    readAll(watch).map(({ kv, prevKv }) => `${prevKv?.modRevision} ${kv.modRevision}`),
    ["2 3", "3 4", "undefined 5", "5 6"],
  );
});

test("Watch: one that is never read holds at most lagBytesMax, and is overtaken alone", () => {
  const store = new Store({ lagBytesMax });
  const [stalled, slow] = [store.watch(ALL, () => {}), store.watch(ALL, () => {})];
  let events = 0;
  for (let nth = 1; nth <= 60; nth++) {
    store.apply({ kind: "put", key, value: VALUE }, 0);
    // Also without a further compaction.
    if (nth <= 20 || nth > 50) compact(store);
    while (!store.clean(1000));
    const heldBytes = store.sizes.liveBytes - store.sizes.snapshotBytes;
    assert.ok(
      store.sizes.liveBytes < LAG_BYTES + 2 * VALUE.length || heldBytes === 0,
      `put ${nth}`,
    );
    if (nth === 20) assert.ok(heldBytes > 0 && store.sizes.snapshotBytes < 1.2e6);
    if (nth % 15 === 0) events += readAll(slow).length;
  }
  assert.equal(events, 60);
  assert.deepEqual(stalled.read(), COMPACTED);
});

test("Watch: deleted values count toward lagBytesMax", () => {
  const store = new Store({ lagBytesMax });
  for (let nth = 1; nth <= 40; nth++) {
    store.apply({ kind: "put", key: Uint8Array.of(nth), value: VALUE }, 0);
  }
  const stalled = store.watch(ALL, () => {});
  store.apply({ kind: "delete-range", ...ALL }, 0);
  store.apply({ kind: "put", key }, 0);
  const later = store.watch(ALL, () => {});
  for (let nth = 0; nth < 2; nth++) store.apply({ kind: "put", key }, 0);
  compact(store);
  assert.ok(store.sizes.liveBytes < 1000);
  assert.deepEqual(stalled.read(), COMPACTED);
  assert.equal(readAll(later).length, 2);
});

test("Watch: it ends at converted commands, whose deletions aren't in the history", () => {
  const store = new Store({ lagBytesMax });
  const watch = store.watch(ALL, () => {});
  store.apply({ kind: "put", key }, 0, CONVERTED);
  store.apply({ kind: "delete-range", key }, 0, CONVERTED);
  assert.deepEqual(watch.read(), COMPACTED);
});

test("StoreMachine: an idle store frees the space once the watch has read or closed", async () => {
  for (const end of [readAll, (watch: Watch) => watch.close()]) {
    const machine = new StoreMachine({ lagBytesMax, pause: async () => {} });
    const { store } = machine;
    const apply = (command: Command) => machine.apply(encodeCommand(command), { time: 0 });
    const watch = store.watch(ALL, () => {});
    for (let nth = 0; nth < 5; nth++) await apply({ kind: "put", key, value: VALUE });
    await apply({ kind: "compact", revision: store.revision });
    await setImmediate();
    assert.ok(store.sizes.liveBytes > 5 * VALUE.length);
    end(watch);
    await setImmediate();
    assert.ok(store.sizes.liveBytes < 2 * VALUE.length);
  }
});
