/** The conversion of the marks of 0.2, and the entries with which later releases protected them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeCommand, encodeCommand, markKey, Store } from "@holdfast/kv";

const DAYS_30 = 30 * 86_400;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const hex = (data: Uint8Array): string => Buffer.from(data).toString("hex");

function put(store: Store, key: Uint8Array, value: string, id: bigint, ttl = DAYS_30): void {
  store.apply({ kind: "lease-grant", id, ttl }, 0);
  store.apply({ kind: "put", key, value: bytes(value), lease: id }, 0);
}

function contentOf(store: Store): string[] {
  const all = store.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  assert.ok("kvs" in all);
  const text = (data: Uint8Array) => Buffer.from(data).toString("latin1");
  return all.kvs.map(({ key, value, lease }) => `${text(key)} = ${text(value)} on ${lease}`);
}

/** Returns the number of pauses. */
function convert(store: Store): number {
  let pauses = 0;
  for (let done = store.convertMarks(); done === undefined; done = store.resume()) pauses++;
  return pauses;
}

test("only a key with the shape and the lease of a mark is copied, and nothing is deleted", () => {
  const store = new Store();
  put(store, bytes("mail"), '"web 12"', 1n);
  put(store, bytes("shorter"), '"web 12"', 2n, DAYS_30 - 1);
  put(store, bytes("text"), '"web twelve"', 3n);
  put(store, bytes("lock/4"), '"web 12"', 4n);
  put(store, bytes("ttl"), '"web 12"', -5n);
  put(store, bytes("copied"), '"web 12"', 6n);
  put(store, markKey(bytes("copied")), '"web 13"', 7n, 600);
  put(store, bytes("moved"), '"web 12"', 8n);
  put(store, bytes("moved"), '"web 12"', 9n, 600);
  const before = contentOf(store);

  convert(store);

  assert.deepEqual(contentOf(store), [...before, '\xffonce/mail = "web 12" on 1']);
});

test("a store without such marks keeps its revision", () => {
  const store = new Store();
  convert(store);
  assert.equal(store.revision, 1);
});

test("ten thousand marks are copied in one revision, with pauses", () => {
  const store = new Store();
  for (let nth = 1; nth <= 10_000; nth++) put(store, bytes(`job ${nth}`), '"web 12"', BigInt(nth));
  const { revision } = store;
  assert.ok(convert(store) >= 20);
  assert.deepEqual([store.sizes.keyCount, store.revision], [20_000, revision + 1]);
});

test("the short form of a guarded put means the transaction that version 0.5 writes", () => {
  const short = Buffer.from("7e0a016b120176", "hex");
  const txn = decodeCommand(short);
  assert.equal(
    txn && hex(encodeCommand(txn)),
    "030a09080110041a016b40000a0a080110031a016b3a01220a0a080210031a016b3a01231a0812060a016b120176",
  );
  assert.equal(decodeCommand(short.subarray(0, -1)), undefined);
});
