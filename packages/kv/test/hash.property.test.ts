/** The hash by which members find out whether their data is the same. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type HistoryHash, type KeyValue, type Refusal, Store, StoreMachine } from "@holdfast/kv";
import fc from "fast-check";
import { withoutWaits } from "../src/cache/late-values.ts";
import { hashHistory } from "../src/snapshot/history-hash.ts";
import { KeySpace } from "../src/storage/key-space.ts";
import { commandsOf, SCRIPT } from "./random-requests.ts";

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"));

/** Carries out a generator, and calls `meanwhile` at each of its pauses. */
function finish<T>(work: Generator<undefined, T>, meanwhile = (): void => {}): T {
  for (let step = work.next(); ; step = work.next()) {
    if (step.done === true) return step.value;
    meanwhile();
  }
}

/** The hashes of all revisions that can be read. */
function hashesOf(store: Store): readonly (HistoryHash | Refusal)[] {
  const from = Math.max(store.compactedRevision, 1);
  const revisions = Array.from({ length: store.revision - from + 1 }, (_, at) => from + at);
  return revisions.map((revision) => finish(store.hash(revision)));
}

async function copyOf(store: Store): Promise<Store> {
  const copy = new Store({ hashSeed: 3, slabBytes: 1024 });
  await copy.restore(
    (async function* () {
      yield* store.snapshot();
    })(),
  );
  return copy;
}

test("members have the same hash of each revision, however they got there", async () => {
  let compared = 0;
  await fc.assert(
    fc.asyncProperty(SCRIPT, fc.nat(100), async (script, restoredAt) => {
      const cleaned = new Store({ hashSeed: 1, slabBytes: 512 });
      const uncleaned = new Store({ hashSeed: 2 });
      let restored = new Store();
      for (const [at, { command, timeMs }] of commandsOf(script).entries()) {
        if (at === restoredAt) restored = await copyOf(cleaned);
        for (const store of [cleaned, uncleaned, restored]) store.apply(command, timeMs);
        cleaned.clean(at % 20);
      }
      const hashes = hashesOf(cleaned);
      assert.deepEqual(hashesOf(uncleaned), hashes);
      assert.deepEqual(hashesOf(restored), hashes);
      // Each revision has a change, so none has the hash of the one before.
      const numbers = hashes.map((one) => ("hash" in one ? one.hash : Number.NaN));
      assert.equal(new Set(numbers).size, numbers.length);
      compared += numbers.length;
    }),
    { numRuns: 60, seed: 1 },
  );
  assert.ok(compared > 100, `${compared} revisions`);
});

test("any changed field changes the hash", () => {
  const kv: KeyValue = {
    key: bytes("ab"),
    value: bytes("cd"),
    createRevision: 3,
    modRevision: 5,
    version: 2,
    lease: 7n,
  };
  const changes: readonly Partial<KeyValue>[] = [
    {},
    { key: bytes("aB") },
    { key: bytes("abc"), value: bytes("d") },
    { value: bytes("cd\0") },
    { value: bytes("\u00e3d") },
    { createRevision: 3 + 2 ** 32 },
    { createRevision: 4 },
    { modRevision: 6 },
    { modRevision: 5 + 2 ** 31 },
    { version: 3 },
    { lease: 0n },
    { lease: -7n },
    { lease: 7n + 2n ** 62n },
  ];
  for (const isChange of [false, true]) {
    const hashes = changes.map((change) => {
      const keys = new KeySpace();
      keys.restore({ ...kv, ...change }, isChange);
      keys.compactedTo = isChange ? 2 : 2 ** 40;
      return finish(withoutWaits(hashHistory(keys, { from: keys.compactedTo, to: 2 ** 41 })));
    });
    assert.equal(new Set(hashes).size, changes.length, `${hashes}`);
  }
});

test("a hash is that of its revision, although commands are applied meanwhile", () => {
  const store = new Store();
  const put = (at: number, value: string): void => {
    store.apply({ kind: "put", key: bytes(`${at}`), value: bytes(value) }, 0);
  };
  for (let at = 0; at < 5000; at++) put(at, "old");
  const expected = finish(store.hash());
  let pauses = 0;

  const hash = finish(store.hash(), () => {
    for (let at = pauses * 100; at < pauses * 100 + 100; at++) put(at, "new");
    store.apply({ kind: "compact", revision: store.revision }, 0);
    store.clean(1000);
    pauses++;
  });

  assert.ok(pauses >= 10, `${pauses} pauses`);
  assert.deepEqual(hash, expected);
});

test("a hash can't be of a revision that is compacted or in the future", async () => {
  const machine = new StoreMachine({ pause: async () => {} });
  for (let at = 0; at < 5; at++) machine.store.apply({ kind: "put", key: bytes("a") }, 0);
  machine.store.apply({ kind: "compact", revision: 4 }, 0);
  assert.deepEqual(await machine.hash(3), { kind: "refused", error: "compacted" });
  assert.deepEqual(await machine.hash(7), { kind: "refused", error: "future-revision" });
  assert.deepEqual(await machine.hash(6), await machine.hash());
});

test("both hashes are those that a member of version 0.5 computes", () => {
  const store = new Store();
  const lease = -0x1234_5678_9abcn;
  store.skipTo(2 ** 40);
  store.apply({ kind: "lease-grant", id: lease, ttl: 9 }, 0);
  for (let at = 0; at < 10; at++) {
    const [key, value] = [bytes("k".repeat(1 + (at % 7))), bytes("\xfe".repeat(at))];
    store.apply({ kind: "put", key, value, lease: at % 2 === 0 ? 0n : lease }, 0);
  }
  store.apply({ kind: "lease-revoke", id: lease }, 0);
  const checksum = (value: Uint8Array): number => 0xffff_ff00 + value.length;
  const found = [undefined, checksum].map((crc) => finish(withoutWaits(store.reads.hash(0, crc))));
  assert.deepEqual(
    found.map((one) => "hash" in one && one.hash),
    [1689391326, 392086031],
  );
});
