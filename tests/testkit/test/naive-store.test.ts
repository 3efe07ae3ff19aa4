/** The main rules of the data model, by example. The comparison with etcd has the others. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command, CommandResponse, KeyRange, Operation } from "@holdfast/kv";
import { NaiveStore } from "@holdfast/testkit";

const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
const ALL: KeyRange = { key: bytes("\0"), rangeEnd: bytes("\0") };

function put(store: NaiveStore, key: string, value: string, lease = 0n): CommandResponse {
  return store.apply({ kind: "put", key: bytes(key), value: bytes(value), lease }, 0);
}

/** All keys with their values, such as `a=1 b=2`, or the error. */
function read(store: NaiveStore, revision = 0): string {
  const response = store.range({ ...ALL, revision });
  if ("error" in response) return response.error;
  return response.kvs
    .map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`)
    .join(" ");
}

test("every change has a revision, and old ones can be read until they are compacted", () => {
  const store = new NaiveStore();
  assert.equal(put(store, "a", "1").revision, 2);
  assert.equal(put(store, "a", "2").revision, 3);
  assert.equal(store.apply({ kind: "delete-range", ...ALL }, 0).revision, 4);
  assert.equal(store.apply({ kind: "delete-range", ...ALL }, 0).revision, 4);
  assert.deepEqual(
    [2, 3, 4, 5].map((revision) => read(store, revision)),
    ["a=1", "a=2", "", "future-revision"],
  );
  store.apply({ kind: "compact", revision: 3 }, 0);
  assert.deepEqual(
    [2, 3].map((revision) => read(store, revision)),
    ["compacted", "a=2"],
  );
});

test("a transaction that is refused changes nothing", () => {
  const store = new NaiveStore();
  put(store, "a", "1");
  const success: Operation[] = [
    { kind: "put", key: bytes("a"), value: bytes("2") },
    { kind: "range", ...ALL, revision: 3 },
  ];
  const response = store.apply({ kind: "txn", success }, 0);
  assert.deepEqual(response, { kind: "refused", error: "future-revision", revision: 2 });
  assert.equal(read(store), "a=1");
});

test("conditions see the state before the transaction, operations see the ones before", () => {
  const store = new NaiveStore();
  const isNew = { key: bytes("a"), target: "version", operand: 0, result: "equal" } as const;
  const inner: Operation = {
    kind: "txn",
    compare: [isNew],
    success: [{ kind: "range", ...ALL, countOnly: true }],
  };
  const success: Operation[] = [{ kind: "put", key: bytes("a") }, inner];
  const txn: Command = { kind: "txn", compare: [isNew], success };
  assert.deepEqual(store.apply(txn, 0), {
    kind: "txn",
    revision: 2,
    succeeded: true,
    responses: [
      { kind: "put", prevKv: undefined },
      {
        kind: "txn",
        succeeded: true,
        responses: [{ kind: "range", kvs: [], more: false, count: 1 }],
      },
    ],
  });
  const again = { kind: "txn", revision: 2, succeeded: false, responses: [] };
  assert.deepEqual(store.apply(txn, 0), again);
});

test("leases end in order of their deadlines, each with its keys in one revision", () => {
  const store = new NaiveStore();
  const ttls = [20, 10, 10, 5];
  for (const [i, ttl] of ttls.entries()) {
    store.apply({ kind: "lease-grant", id: BigInt(i + 1), ttl }, 0);
  }
  put(store, "a", "", 1n);
  put(store, "b", "", 2n);
  put(store, "c", "", 2n);
  put(store, "d", "", 3n);
  put(store, "e", "", 4n);
  put(store, "f", "", 4n);
  put(store, "f", "");
  const renewAt = (id: bigint, timeMs: number): number =>
    store.apply({ kind: "lease-keep-alive", id }, timeMs).revision;
  assert.equal(renewAt(1n, 4999), 8);
  assert.equal(renewAt(9n, 24_998), 11);
  const states = [9, 10, 11].map((revision) => read(store, revision));
  assert.deepEqual(states, ["a= b= c= d= f=", "a= d= f=", "a= f="]);
  assert.equal(renewAt(9n, 24_999), 12);
  assert.equal(read(store), "f=");
});
