/** Property tests of the value codec, with chunks of any size and damaged bytes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutStacks } from "@holdfast/testkit";
import fc from "fast-check";
import { readSmallValue } from "../src/values/small-value.ts";
import {
  decodeChunks,
  decodeValue,
  encodeChunksFor,
  encodeUpTo,
  encodeValue,
} from "../src/values/value-codec.ts";
import { type Purpose, ValueBytesError } from "../src/values/value-errors.ts";
import { encodeList, encodeListUpTo } from "../src/values/value-list.ts";
import { ValueReader } from "../src/values/value-reader.ts";
import { simpleBytes } from "./simple-encoder.ts";
import { describe, leaf, setOwn, value } from "./value-samples.ts";

const ANY: Purpose = { root: "value", refusal: "", remedy: "" };

const encode = (one: unknown): Uint8Array => encodeValue(one, ANY);

test("any value is decoded unchanged, and its bytes match the documented format", () => {
  fc.assert(
    fc.property(fc.oneof(leaf, value), (one) => {
      const bytes = encode(one);
      assert.deepEqual([...bytes], simpleBytes(one));
      assert.deepEqual(encodeList([one, one], { ...ANY, isPlain: true }), encode([one, one]));
      const back = decodeValue(bytes);
      assert.equal(describe(back), describe(one));
      assert.deepEqual(encode(back), bytes);
    }),
    { numRuns: 3000, seed: 1 },
  );
});

test("the wrapper of a call or an answer has the bytes of any array, and keeps to a limit", () => {
  const wrapped = { ...ANY, isWrapped: true };
  fc.assert(
    fc.property(fc.array(leaf, { maxLength: 4 }), (items) => {
      const bytes = encodeValue(items, wrapped);
      assert.deepEqual([...bytes], simpleBytes(items));
      assert.deepEqual(encodeUpTo(bytes.length, items, wrapped), bytes);
      assert.equal(encodeUpTo(bytes.length - 1, items, wrapped), undefined);
      assert.deepEqual(encodeListUpTo(bytes.length, items, wrapped), bytes);
      assert.equal(encodeListUpTo(bytes.length - 1, items, wrapped), undefined);
    }),
    { numRuns: 500, seed: 1 },
  );
  const twice = Uint8Array.of(1, 2);
  assert.deepEqual([...encodeList([twice, twice], wrapped)], simpleBytes([twice, twice]));
  for (const odd of [
    Symbol.iterator,
    Object.setPrototypeOf(new BigInt64Array(1), Uint8Array.prototype),
  ])
    assert.throws(() => encodeList([odd], wrapped), { name: "ValueError" });
});

test("a small value is read as the general reader reads it, also if it is cut or damaged", () => {
  const flat = fc.oneof(fc.maxSafeNat(), fc.string(), fc.uint8Array(), fc.boolean());
  const item = fc.oneof(
    flat,
    fc.tuple(flat, flat).map(([a, b]) => ({ a, b: [{ b }, a] })),
  );
  fc.assert(
    fc.property(fc.array(item, { maxLength: 4 }), fc.nat(255), (items, byte) => {
      const bytes = encode(items);
      assert.deepEqual(readSmallValue(bytes), items);
      assert.equal(readSmallValue(Uint8Array.of(...bytes, byte)), undefined);
      for (let at = 0; at < bytes.length; at++) {
        assert.equal(readSmallValue(bytes.subarray(0, at)), undefined);
        for (const damaged of [bytes.with(at, byte), bytes.with(at, byte % 20)]) {
          const list = readSmallValue(damaged);
          if (list) assert.deepEqual(list, new ValueReader(damaged, false).end());
        }
      }
    }),
    { numRuns: 200, seed: 1 },
  );
});

test("a wrapper keeps all its items, wherever a chunk ends among them", () => {
  const wrapped = { ...ANY, isWrapped: true };
  for (const [char, lengthAtEnd] of [
    ["a", 65_536],
    ["€", 32_768],
  ] as const) {
    for (let length = lengthAtEnd - 64; length <= lengthAtEnd; length += 2) {
      const items = [char.repeat(length), "name", 1.5, true];
      assert.deepEqual(decodeValue(encodeValue(items, wrapped)), items, `${length} of ${char}`);
      assert.deepEqual(encodeUpTo(1e6, items, wrapped), encode(items), `${length} of ${char}`);
    }
  }
});

test("changes have the same effect on the original and the decoded value", () => {
  let changes = 0;
  fc.assert(
    fc.property(value, fc.array(fc.nat(100), { maxLength: 8 }), (one, places) => {
      const back = decodeValue(encode(one));
      for (const place of places) {
        changes += change(one, place) ? 1 : 0;
        change(back, place);
        assert.equal(describe(back), describe(one));
      }
    }),
    { numRuns: 1000, seed: 1 },
  );
  assert.ok(changes > 500, `${changes} changes`);
});

/**
 * Changes an object so that the change is visible through all references. Returns false if there is
 * no object.
 */
function change(one: unknown, place: number): boolean {
  const found: object[] = [];
  describe(one, found);
  const object = found[place % found.length];
  if (object === undefined) return false;
  if (Array.isArray(object)) object.push(place);
  else if (object instanceof Map) object.set("new", place);
  else if (object instanceof Set) object.add(`new ${place}`);
  else if (object instanceof Date) object.setTime(place);
  else if (object instanceof Uint8Array) object.reverse();
  else setOwn(object, `new ${place}`, place);
  return true;
}

test("chunks together are the bytes of the value, and can be split anywhere", async () => {
  await fc.assert(
    fc.asyncProperty(value, fc.array(fc.integer({ min: 0, max: 40 })), async (one, sizes) => {
      const bytes = Buffer.concat([...encodeChunksFor(one, ANY)]);
      assert.deepEqual([...bytes], [...encode(one)]);
      assert.equal(describe(await decodeChunks(cut(bytes, sizes))), describe(one));
      assert.equal(describe(await decodeChunks(cut(bytes, [1]))), describe(one));
    }),
    { numRuns: 300, seed: 1 },
  );
});

/** Splits the bytes into chunks of these sizes, repeatedly. */
async function* cut(bytes: Uint8Array, sizes: readonly number[]): AsyncGenerator<Uint8Array> {
  const isUseful = sizes.some((size) => size > 0);
  for (let at = 0, nth = 0; at < bytes.length; nth++) {
    const size = isUseful ? (sizes[nth % sizes.length] ?? 0) : bytes.length;
    yield bytes.subarray(at, at + size);
    at += size;
  }
}

test("damaged bytes are rejected with a specific error, or decoded as another value", () => {
  const seen = { rejected: 0, decoded: 0 };
  fc.assert(
    fc.property(value, fc.nat(), fc.integer({ min: 1, max: 255 }), (one, place, flip) => {
      const bytes = encode(one);
      const changed = bytes.slice();
      changed[place % bytes.length] = (bytes[place % bytes.length] ?? 0) ^ flip;
      seen[outcome(changed)]++;
      assert.equal(outcome(bytes.subarray(0, place % bytes.length)), "rejected");
      assert.equal(outcome(Uint8Array.of(...bytes, flip)), "rejected");
    }),
    { numRuns: 5000, seed: 1 },
  );
  assert.ok(seen.rejected > 500 && seen.decoded > 500, JSON.stringify(seen));
});

test("random bytes are rejected with a specific error, or decoded as a value", () => {
  const seen = { rejected: 0, decoded: 0 };
  const tag = fc.nat(17);
  const some = fc.array(fc.oneof(tag, fc.nat(3), fc.nat(255)), { maxLength: 30 });
  fc.assert(
    fc.property(some, (bytes) => {
      seen[outcome(Uint8Array.of(0x81, ...bytes))]++;
    }),
    { numRuns: 50_000, seed: 1 },
  );
  assert.ok(seen.rejected > 1000 && seen.decoded > 1000, JSON.stringify(seen));
});

function outcome(bytes: Uint8Array): "rejected" | "decoded" {
  let read: unknown;
  try {
    read = withoutStacks(() => decodeValue(bytes));
  } catch (error) {
    if (error instanceof ValueBytesError) return "rejected";
    throw error;
  }
  assert.equal(describe(decodeValue(encode(read))), describe(read));
  return "decoded";
}
