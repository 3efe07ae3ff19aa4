/** Long ranges are read in slices, and yet as of one revision. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Store } from "@holdfast/kv";
import { Turns } from "@holdfast/library";
import type { Clock } from "@holdfast/replica";
import { readRange } from "../src/store/ranges/whole-range.ts";

const KEYS = 5000;
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

function put(store: Store, key: number, value: string): void {
  store.apply({ kind: "put", key: Buffer.from(`${10_000 + key}`), value: Buffer.from(value) }, 0);
}

/** Each slice takes longer than a turn may. */
function slowClock(): Clock {
  let now = 0;
  const soon = (run: () => void): void => void setImmediate(run);
  return { now: () => (now += 2), soon, setTimer: () => assert.fail("no timer is needed") };
}

test("while a long range is read, other work gets turns and its changes stay out", async () => {
  const store = new Store();
  for (let key = 0; key < KEYS; key++) put(store, key, "old");
  let isRead = false;
  let turns = 0;
  const write = (): void => {
    turns++;
    put(store, KEYS - 1, "new");
    put(store, KEYS + turns, "new");
    if (!isRead) setImmediate(write);
  };
  setImmediate(write);

  const { kvs, count, more, revision } = await readRange(store, ALL, new Turns(slowClock()));
  isRead = true;

  assert.ok(turns >= 4, `other work had ${turns} turns`);
  assert.deepEqual([kvs.length, count, more, revision], [KEYS, KEYS, false, KEYS + 1]);
  assert.ok(kvs.every(({ value }) => Buffer.from(value).toString() === "old"));
});

test("a limit ends a long range in the middle of a slice", async () => {
  const store = new Store();
  for (let key = 0; key < KEYS; key++) put(store, key, "x");
  const request = { ...ALL, limit: 2500 };
  const { kvs, count, more } = await readRange(store, request, new Turns(slowClock()));
  assert.deepEqual([kvs.length, count, more], [2500, KEYS, true]);
});
