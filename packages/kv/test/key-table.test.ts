/** The hash table of the keys: no client can make it slow. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { KeyTable } from "../src/storage/key-table.ts";

const NO_KEYS = { isKey: () => false };

test("keys that differ in few bits have different hashes, whatever the seed is", () => {
  const table = new KeyTable(NO_KEYS, 0x12345678);
  const hashes = new Set<number>();
  // With one multiplication per word, these changes cancel each other out.
  for (let choice = 0; choice < 1 << 12; choice++) {
    const key = new Uint8Array(12 * 8);
    for (let at = 0; at < 12; at++) {
      if (((choice >>> at) & 1) === 1) key.set([0x80, 0, 0, 0x01, 0x80], at * 8 + 3);
    }
    hashes.add(table.hashOf(key));
  }
  assert.ok(hashes.size >= (1 << 12) - 10, `${hashes.size} hashes`);
});

test("the hash depends on each byte, the length and the seed", () => {
  const keys = [
    "",
    "a",
    "b",
    "ab",
    "ba",
    "a\0",
    "a\0\0",
    "abcd",
    "abcde",
    "abcdf",
    "\0",
    "\0\0\0\0",
  ];
  const hashes = [1, 2].flatMap((seed) => {
    const table = new KeyTable(NO_KEYS, seed);
    return keys.map((key) => table.hashOf(Buffer.from(key)));
  });
  assert.equal(new Set(hashes).size, 2 * keys.length);
});

test("keys are found before and after the one table is split", () => {
  const keys = Array.from({ length: 9000 }, (_, at) => Uint8Array.of(at, at >> 8));
  const table = new KeyTable({ isKey: (at, key) => keys[at] === key }, 7);
  const found = () => keys.map((key) => table.find(key, table.hashOf(key)));
  for (const [at, key] of keys.entries()) {
    table.add(at, table.hashOf(key));
    if (at % 4 === 0) table.remove(at, table.hashOf(key));
  }
  assert.deepEqual(
    found(),
    keys.map((_, at) => (at % 4 === 0 ? -1 : at)),
  );
});
