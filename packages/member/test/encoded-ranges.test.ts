/** A range that is encoded straight from the store has the bytes of its encoded pairs. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Operation, pairBytes, RANGE_RESPONSE, type RangeRequest, Store } from "@holdfast/kv";
import { JoinedSignal } from "@holdfast/library";
import { Random } from "@holdfast/virtual";
import type { MemberStore } from "../src/store/member-store.ts";
import { bytes, withCached } from "./cache-scene.ts";

const KEYS = 2600;
/** The lengths of their varints differ. */
const LEASES = [1n, 128n, 2n ** 63n - 1n, -1n];
/** On both sides of each limit of a varint, of a value that stays in memory, and of a part. */
const VALUE_BYTES = [0, 1, 48, 49, 127, 128, 129, 300];
const LARGE_VALUE_BYTES = [16_383, 16_384, 70_000];

const keyAt = (nth: number): Uint8Array =>
  bytes(`r/${10_000 + nth}`.padEnd(nth % 97 === 0 ? 130 : 0, "-"));

function pick<T>(random: Random, all: readonly T[]): T {
  return all[random.below(all.length)] as T;
}

/** Puts of consecutive keys, and sometimes the deletion of more keys than a part looks at. */
function drawWrites(random: Random, from: number): readonly Operation[] {
  if (random.chance(1, 25)) {
    return [{ kind: "delete-range", key: keyAt(from), rangeEnd: keyAt(from + 1200) }];
  }
  return Array.from({ length: 100 }, (_, nth) => {
    const length = pick(random, random.chance(1, 200) ? LARGE_VALUE_BYTES : VALUE_BYTES);
    const lease = random.chance(1, 5) ? pick(random, LEASES) : 0n;
    return { kind: "put", key: keyAt(from + nth), value: random.bytes(length), lease };
  });
}

function drawRange(random: Random, oldest: number, newest: number): RangeRequest {
  const sometimes = (value: number): number => (random.chance(1, 4) ? value : 0);
  const revision = (): number => sometimes(oldest + random.below(newest - oldest + 1));
  return {
    key: keyAt(sometimes(random.below(KEYS))),
    rangeEnd: keyAt(KEYS - sometimes(random.below(KEYS / 2))),
    limit: sometimes(random.below(KEYS)),
    keysOnly: random.chance(1, 5),
    revision: revision(),
    minModRevision: revision(),
    maxCreateRevision: revision(),
  };
}

/** Parts that aren't recycled are kept as they are, so the test notices if one is overwritten. */
async function sent(
  store: MemberStore,
  request: RangeRequest,
  signal: JoinedSignal,
  random: Random,
) {
  const limit = { bytesMax: 1e9, isProtobuf: true };
  const range = await store.reads.stream(request, store.contextOf({ signal }), limit);
  const parts: Uint8Array[] = [];
  for (const part of range.encoded?.parts ?? []) {
    if (part instanceof Promise) await part;
    else if (random.chance(1, 3)) parts.push(part);
    else {
      parts.push(part.slice());
      range.encoded?.recycle(part);
    }
  }
  return { ...range, whole: Buffer.concat(parts) };
}

for (const seed of [1, 2, 3]) {
  test(`cache-4 an encoded range has the same bytes wherever its values are, seed ${seed}`, () =>
    withCached([1], async (all) => {
      const random = new Random(seed);
      const { store } = all.at(1).port;
      // The model has all values in memory, and gets the same revisions.
      const model = new Store();
      const oldest = store.local.revision;
      const level = (): void => {
        while (model.revision < store.local.revision)
          model.apply({ kind: "put", key: bytes("x") }, 0);
      };
      const apply = async (command: Parameters<Store["apply"]>[0]): Promise<void> => {
        level();
        assert.equal((await store.execute(command)).kind, command.kind);
        for (let done = model.apply(command, 0); done === undefined; ) done = model.resume();
      };
      for (const id of LEASES) await apply({ kind: "lease-grant", id, ttl: 1e6 });
      for (let from = 0; from < 1.5 * KEYS; from += 100) {
        const at = from < KEYS ? from : random.below(KEYS);
        await apply({ kind: "txn", success: drawWrites(random, at) });
        if (from === KEYS) await all.save();
      }
      level();
      assert.ok(store.local.sizes.onDiskBytes > 100_000);

      let compared = 0;
      const signals: JoinedSignal[] = [];
      for (let round = 0; round < 24; round++) {
        // Only the first two responses that are open together get large parts.
        if (round % 6 === 0) for (const signal of signals.splice(0)) signal.fire();
        const signal = new JoinedSignal();
        signals.push(signal);
        const request = drawRange(random, oldest, model.revision);
        const {
          whole,
          encoded,
          bytes: size,
          more,
          count,
        } = await sent(store, request, signal, random);

        const found = model.range(request);
        assert.ok("kvs" in found);
        const { kvs } = found;
        const wanted = RANGE_RESPONSE.encode({ kind: "range", kvs, more: false, count: 0 });
        assert.deepEqual([size, more, count], [wanted.length, found.more, found.count], `${round}`);
        if (encoded === undefined) continue;
        assert.ok(whole.equals(wanted), `the bytes differ in round ${round}`);
        compared++;
      }
      assert.ok(compared >= 12, `only ${compared} ranges had several parts`);
    }));
}

test("the size of a pair is exact for revisions of every length", () => {
  for (let bits = 0; bits <= 53; bits++) {
    for (const revision of [2 ** bits - 1, Math.min(2 ** bits, Number.MAX_SAFE_INTEGER)]) {
      const numbers = { createRevision: revision, modRevision: revision, version: revision };
      const kv = { key: keyAt(1), value: bytes("v"), lease: 0n, ...numbers };
      const encoded = RANGE_RESPONSE.encode({ kind: "range", kvs: [kv], more: false, count: 0 });
      assert.equal(pairBytes(kv), encoded.length, `${revision}`);
    }
  }
});
