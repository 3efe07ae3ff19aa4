/** The locks and maps that operators are shown, from the keys of the store alone. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, Store } from "@holdfast/kv";
import type { Clock } from "@holdfast/replica";
import { bytesOf, isTermLease, leaseIdFor } from "../src/keyspace/keys.ts";
import { mapsOf } from "../src/keyspace/overview.ts";
import { LockCensus } from "../src/locks/lock-census.ts";
import { Turns } from "../src/waiting/turns.ts";

const turns = new Turns({ now: () => 0, soon: (go: () => void) => go() } as unknown as Clock);

function scene() {
  const store = new Store();
  const apply = (command: Command): void => {
    for (let done = store.apply(command, 0); done === undefined; ) done = store.resume();
  };
  const put = (key: string, value: string, lease = 0n): void =>
    apply({ kind: "put", key: bytesOf(key), value: bytesOf(value), lease });
  const enqueue = (name: string, id: bigint, value: string, ttl = 10): void => {
    apply({ kind: "lease-grant", id, ttl });
    put(`${name}/${id.toString(16)}`, value, id);
  };
  return { store, put, enqueue };
}

test("locks-8 a key holds a name if all keys before it permit that, whatever its lease", () => {
  const { store, put, enqueue } = scene();
  enqueue("pool", 9n, "a permits=3");
  enqueue("pool", 8n, "b permits=2");
  enqueue("pool", 7n, "c permits=3");
  enqueue("pool/inner", 6n, "d");
  enqueue("cron", leaseIdFor(5n, true), "e");
  enqueue("cron", 4n, "f permits=2");
  put("pool/10", "not in the queue", 9n);

  const census = new LockCensus(store, () => 0);
  const isWhole = census.advance(1);
  const found = census.last.names;

  const letters = (claims: readonly { holder: string }[]) =>
    claims.map((one) => one.holder).join("");
  assert.deepEqual(
    found.map((one) => [one.name, one.kind, letters(one.holders), letters(one.waiters)]),
    [
      ["cron", "leader", "e", "f"],
      ["pool", "semaphore", "ab", "c"],
      ["pool/inner", "lock", "d", ""],
    ],
  );
  assert.ok(isWhole);
  assert.ok(!isTermLease(leaseIdFor(leaseIdFor(5n, true), false)), "a lock never looks like it");
});

test("maps are found next to large ones, and the search says when it has given up", async () => {
  const { store, put, enqueue } = scene();
  for (let at = 0; at < 1000; at++) put(`big/${at}`, "{}");
  for (let at = 0; at < 1000; at++) put(`plain/${at}`, "text");
  put("shop/a/b", '\t "of shop"');
  put("shop/eu/b", '\t\t "of shop/eu"');
  put("shop/c", "1");
  enqueue("shop", 1n, "7");

  const found = [
    { name: "big", items: 1000 },
    { name: "shop", items: 2 },
    { name: "shop/eu", items: 1 },
  ];
  assert.deepEqual(await mapsOf(store, turns), { found, isWhole: true });

  enqueue("busy", 3n, "holder", 60);
  for (let id = 4n; id < 300n; id++) enqueue("busy", id, "waiter", 5);
  for (let at = 0; at < 10_000; at++) put(`z${at}`, "1", 1n);
  enqueue("late", 2n, "x");
  assert.deepEqual(await mapsOf(store, turns), { found, isWhole: false });
  let now = 0;
  const census = new LockCensus(store, () => now++);
  assert.equal(census.advance(10), false);
  while (!census.advance(10));
  assert.deepEqual(
    census.last.names.map(({ name }) => name),
    ["busy", "late", "shop"],
  );
  assert.equal(census.last.names[0]?.holders[0]?.holder, "holder", "although its lease ends last");
});
