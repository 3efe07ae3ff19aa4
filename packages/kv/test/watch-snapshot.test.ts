/** Watches of a store whose content is replaced by a snapshot. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Store, type Watch } from "@holdfast/kv";

const [rare, frequent] = [Buffer.from("rare"), Buffer.from("frequent")];

function put(store: Store, key: Uint8Array, times = 1): void {
  for (let nth = 0; nth < times; nth++) store.apply({ kind: "put", key }, 0);
}

test("Watch: a snapshot without the older history ends only watches that have lost events", async () => {
  const [store, behind] = [new Store(), new Store()];
  for (const one of [store, behind]) put(one, rare);
  const watches = [rare, frequent].map((key) => behind.watch({ key }, () => {}));
  for (const one of [store, behind]) put(one, frequent, 5);
  const seen = behind.revision;

  // The other store goes on alone, and drops what `behind` has already seen.
  put(store, rare);
  store.apply({ kind: "compact", revision: seen + 1 }, 0);
  await behind.restore(stream(store.snapshot()));

  const [ofRare, ofFrequent] = watches.map((watch) => watch.read());
  assert.ok(ofRare !== undefined && "events" in ofRare);
  assert.deepEqual(
    ofRare.events.map(({ kv }) => kv.modRevision),
    [seen + 1],
  );
  assert.deepEqual(ofFrequent, { kind: "refused", error: "compacted" });
});

for (const differing of [1, 1500]) {
  test(`Watch: one that opens while an adoption compares ${differing} undone keys ends`, async () => {
    const [store, other] = [new Store(), new Store()];
    const keyAt = (nth: number): Buffer => Buffer.from(`undone/${1000 + nth}`);
    for (const [at, one] of [store, other].entries()) {
      const value = Uint8Array.of(at);
      for (let nth = 0; nth < differing; nth++)
        one.apply({ kind: "put", key: keyAt(nth), value }, 0);
    }
    const watch = (key: Uint8Array): Watch => store.watch({ key }, () => {});
    const calm = watch(rare);
    const late: Watch[] = [];

    await store.replace(stream(other.snapshot()), async () => {
      late.push(watch(keyAt(0)), watch(keyAt(differing - 1)));
    });

    assert.ok(late.length > 0);
    for (const one of late) assert.deepEqual(one.read(), { kind: "refused", error: "compacted" });
    assert.ok("events" in calm.read());
  });
}

async function* stream(chunks: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* chunks;
}
