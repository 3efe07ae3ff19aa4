/** A restored store answers like the one that the snapshot was taken of, also about the past. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Store, type WatchEvent } from "@holdfast/kv";
import fc from "fast-check";
import { commandsOf, SCRIPT } from "./random-requests.ts";

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** Returns the chunks in other sizes than they were written. */
async function* cut(chunks: readonly Uint8Array[], size: number): AsyncGenerator<Uint8Array> {
  const whole = Buffer.concat(chunks);
  for (let at = 0; at < whole.length; at += size) yield whole.subarray(at, at + size);
}

/** All that can be seen of a store: each revision that isn't compacted, and the history. */
function contentOf(store: Store): unknown {
  const { revision, compactedRevision } = store;
  const states: unknown[] = [];
  for (let at = Math.max(compactedRevision, 1); at <= revision; at++) {
    states.push(store.range({ ...ALL, revision: at }));
  }
  const events: WatchEvent[] = [];
  const startRevision = Math.max(compactedRevision, 1);
  const batch = store.watch({ ...ALL, startRevision, prevKv: true }, () => {}).read();
  if ("events" in batch) events.push(...batch.events);
  const now = store.range(ALL);
  const sizes = "kvs" in now ? now.kvs.map(({ key, value }) => key.length + value.length + 64) : [];
  assert.equal(
    store.sizes.dataBytes,
    sizes.reduce((sum, size) => sum + size, 0),
  );
  return { revision, compactedRevision, states, events };
}

test("Store: a restored one has the same history, and goes on in the same way", async () => {
  const chunkBytes = fc.integer({ min: 1, max: 999 });
  await fc.assert(
    fc.asyncProperty(SCRIPT, fc.nat(60), chunkBytes, async (script, count, size) => {
      const commands = commandsOf(script);
      const apply = (to: Store, from: number, end: number, afterEach: () => void): void => {
        for (const { command, timeMs } of commands.slice(from, end)) {
          to.apply(command, timeMs);
          to.clean(5);
          afterEach();
        }
      };
      const store = new Store({ slabBytes: 512 });
      apply(store, 0, count, () => {});
      const before = contentOf(store);
      // The snapshot is read while the store goes on.
      const snapshot = store.snapshot();
      const chunks: Uint8Array[] = [];
      const read = (): void => {
        const { done, value } = snapshot.next();
        if (done !== true) chunks.push(value);
      };
      read();
      apply(store, count, commands.length, read);
      chunks.push(...snapshot);
      const copy = new Store({ slabBytes: 512 });
      await copy.restore(cut(chunks, size));
      assert.deepEqual(contentOf(copy), before);
      apply(copy, count, commands.length, () => {});
      assert.deepEqual(contentOf(copy), contentOf(store));
    }),
    { numRuns: 100, seed: 1 },
  );
});

test("Store: a snapshot that is cut short or damaged is refused, and changes nothing", async () => {
  const store = new Store();
  for (let at = 0; at < 2000; at++) {
    store.apply({ kind: "put", key: Buffer.from(`${at}`), value: Buffer.from("x") }, 0);
  }
  const chunks = [...store.snapshot()];
  assert.ok(chunks.length > 3);
  const copy = new Store();
  copy.apply({ kind: "put", key: Uint8Array.of(1) }, 0);
  const before = contentOf(copy);
  const early = /The snapshot of the store ends too early/;
  await assert.rejects(copy.restore(cut(chunks.slice(0, -1), 1000)), early);
  const whole = Buffer.concat(chunks);
  await assert.rejects(copy.restore(cut([whole.subarray(0, -1)], 1000)), early);
  // No field is encoded like this.
  whole[4] = 0x07;
  await assert.rejects(copy.restore(cut([whole], 1000)), /damaged/);
  assert.deepEqual(contentOf(copy), before);
});
