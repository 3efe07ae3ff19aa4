/** Events that watches share: never those of another change, and only for those who ask. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Refusal, Store, type WatchBatch, type WatchEvent } from "@holdfast/kv";

const key = Uint8Array.of(1);

function put(store: Store, value: number): void {
  store.apply({ kind: "put", key, value: Uint8Array.of(value) }, 0);
}

function only(batch: WatchBatch | Refusal): WatchEvent {
  assert.ok("events" in batch && batch.events.length === 1);
  return batch.events[0] ?? assert.fail();
}

test("Watch: readShared returns the same event to all, and read a copy", () => {
  const store = new Store();
  const watch = () => store.watch({ key }, () => {});
  const [one, other, alone] = [watch(), watch(), watch()];
  put(store, 1);
  const event = only(one.readShared());
  assert.equal(only(other.readShared()), event);
  only(alone.read()).kv.value.fill(9);
  assert.equal(event.kv.value[0], 1);
});

test("Watch: a change that takes the space of a compacted one has its own event", () => {
  const store = new Store();
  const watch = store.watch({ key }, () => {});
  for (let value = 0; value < 10; value++) {
    put(store, value);
    assert.equal(only(watch.readShared()).kv.value[0], value);
    store.apply({ kind: "compact", revision: store.revision }, 0);
    store.clean(100);
  }
});

test("Watch: the events of a store aren't those of the snapshot that replaces it", async () => {
  const [store, other] = [new Store(), new Store()];
  const early = store.watch({ key }, () => {});
  put(store, 1);
  put(other, 2);
  only(early.readShared());
  await store.restore(stream(other.snapshot()));
  const late = store.watch({ key, startRevision: 2 }, () => {});
  assert.equal(only(late.readShared()).kv.value[0], 2);
});

async function* stream(chunks: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* chunks;
}
