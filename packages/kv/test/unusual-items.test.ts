/** Keys and values of unusual sizes and bytes: none is lost, changed or in the wrong place. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type RangeResponse, Store } from "@holdfast/kv";

const SLAB = 1 << 20;
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

function filled(length: number, byte: number, last: number): Uint8Array {
  const bytes = new Uint8Array(length).fill(byte);
  bytes[length - 1] = last;
  return bytes;
}

/** In their order. */
const KEYS: readonly Uint8Array[] = [
  Uint8Array.of(0),
  Uint8Array.of(0, 0),
  Uint8Array.of(0, 255),
  filled(SLAB / 4 - 15, 1, 7),
  filled(SLAB / 4 - 16, 1, 7),
  filled(1_500_000, 2, 0),
  filled(1_500_000, 2, 255),
  Uint8Array.of(255),
  filled(70_000, 255, 0),
  filled(70_000, 255, 255),
];
const SIZES = [0, 1, SLAB / 4 - 17, SLAB / 4, SLAB - 17, SLAB - 16, SLAB, SLAB + 1, 1_500_000, 0];

function all(store: Store, revision = 0): RangeResponse {
  const range = store.range({ ...ALL, revision });
  assert.ok("kvs" in range);
  return range;
}

async function copyOf(store: Store): Promise<Store> {
  const copy = new Store({ hashSeed: 9 });
  await copy.restore(
    (async function* () {
      yield* store.snapshot();
    })(),
  );
  return copy;
}

test("large, empty and similar keys and values stay as they were put", async () => {
  const store = new Store();
  const values = SIZES.map((size, at) => new Uint8Array(size).fill(at + 1));
  // Not in order.
  for (const at of [3, 9, 0, 6, 5, 1, 8, 2, 7, 4]) {
    store.apply({ kind: "put", key: KEYS[at] as Uint8Array, value: values[at] }, 0);
  }
  const first = store.revision;
  const check = (one: Store, revision: number): void => {
    const { kvs } = all(one, revision);
    assert.deepEqual(
      kvs.map(({ key }) => KEYS.findIndex((known) => Buffer.compare(known, key) === 0)),
      KEYS.map((_, at) => at),
    );
    for (const [at, { value }] of kvs.entries()) {
      assert.equal(Buffer.compare(value, values[at] as Uint8Array), 0, `value ${at}`);
    }
  };
  check(store, first);

  // Each gets a value of another size, and half of them are deleted and put again.
  for (const [at, key] of KEYS.entries()) {
    store.apply({ kind: "put", key, value: values[(at + 3) % 10] }, 0);
    if (at % 2 === 0) store.apply({ kind: "delete-range", key }, 0);
  }
  assert.equal(all(store).count, 5);
  check(store, first);
  const copy = await copyOf(store);
  check(copy, first);
  assert.deepEqual(all(copy), all(store));

  for (const one of [store, copy]) {
    for (const [at, key] of KEYS.entries()) {
      one.apply({ kind: "put", key, value: values[at] }, 0);
    }
    one.apply({ kind: "compact", revision: one.revision }, 0);
    while (!one.clean(100)) {
      // Until all is free.
    }
    check(one, 0);
    assert.ok(one.sizes.heldBytes < 15 * SLAB, `${one.sizes.heldBytes} bytes`);
  }
});

test("what a read has returned doesn't change when the store uses its space again", () => {
  const store = new Store({ slabBytes: 512 });
  const key = (at: number): Uint8Array => Buffer.from(`key-${at}`);
  const putAll = (letter: string): void => {
    for (let at = 0; at < 100; at++) {
      store.apply({ kind: "put", key: key(at), value: Buffer.from(letter.repeat(20)) }, 0);
    }
  };
  putAll("a");
  const watch = store.watch({ ...ALL, startRevision: 1, prevKv: true }, () => {});
  const range = all(store);
  const events = watch.read();
  const before = store.apply({ kind: "delete-range", ...ALL, prevKv: true }, 0);
  const copies = structuredClone([range, events, before]);

  for (const letter of "bcdef") {
    putAll(letter);
    store.apply({ kind: "compact", revision: store.revision }, 0);
    while (!store.clean(100)) {
      // Until all is free.
    }
  }

  assert.deepEqual([range, events, before], copies);
});
