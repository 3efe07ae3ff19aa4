/** The records of idempotency keys against a plain map, through expiry and snapshots. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "@holdfast/virtual";
import { KeyRecords } from "../src/machine/idempotency/records.ts";
import { atOnce } from "../src/steps.ts";
import { decodeValue, encodeValue } from "../src/values/value-codec.ts";

const PURPOSE = { root: "records", refusal: "", remedy: "" };

/** Many ids share their first five bytes, which are all that the index has of them. */
function hashesOf(key: number): Uint8Array {
  const hashes = new Uint8Array(32);
  hashes.set([key % 3, 0, 0, key % 7, key % 50]);
  new DataView(hashes.buffer).setUint32(8, key);
  return hashes;
}

function reloaded(saved: ReturnType<KeyRecords["save"]>): KeyRecords {
  return atOnce(KeyRecords.load(decodeValue(encodeValue(saved, PURPOSE)) as typeof saved));
}

function sumsOf({ count, bytes, agreedBytes, digest, deadline }: KeyRecords) {
  return { count, bytes, agreedBytes, digest, deadline };
}

test("application-33 a record is found exactly until it expires, also after a snapshot", () => {
  for (let seed = 1; seed <= 12; seed++) {
    const random = new Random(seed);
    const model = new Map<number, { expiresAt: number; answer: Uint8Array }>();
    const steady = new KeyRecords();
    let restored = new KeyRecords();
    for (let step = 0, time = 0; step < 1500; step++, time += random.below(40)) {
      const key = random.below(600);
      const hashes = hashesOf(key);
      const known = model.get(key);
      const wanted = known && time < known.expiresAt ? { hashes, ...known } : undefined;
      for (const records of [steady, restored]) {
        records.expire(time);
        assert.deepEqual(records.find(hashes, time), wanted, `seed ${seed}, step ${step}`);
      }
      assert.deepEqual(sumsOf(restored), sumsOf(steady));
      if (random.chance(1, 100)) restored = reloaded(restored.save());
      if (wanted !== undefined) continue;
      const answer = new Uint8Array(random.below(random.chance(1, 30) ? 9000 : 40)).fill(step);
      const record = { expiresAt: time + 1 + random.below(10 ** (1 + random.below(6))), answer };
      model.set(key, record);
      for (const records of [steady, restored])
        records.add({ hashes, ...record }, time, { bytes: answer.length, digest: step });
    }
    steady.expire(1e7);
    assert.deepEqual(sumsOf(steady), sumsOf(new KeyRecords()));
  }
});

test("application-33 later calls and expiries don't change what a snapshot has taken", () => {
  const records = new KeyRecords();
  const add = (key: number): void => {
    const record = { hashes: hashesOf(key), expiresAt: 100, answer: Uint8Array.of(key) };
    records.add(record, 0, { bytes: 1, digest: key });
  };
  add(1);
  const saved = records.save();

  add(2);
  records.expire(100);

  const loaded = reloaded(saved);
  assert.equal(loaded.count, 1);
  assert.deepEqual(loaded.find(hashesOf(1), 0)?.answer, Uint8Array.of(1));
  assert.equal(loaded.find(hashesOf(2), 0), undefined);
});
