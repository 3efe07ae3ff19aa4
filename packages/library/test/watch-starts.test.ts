/** The read with which a watch finds its first revision. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { WatchStarts } from "../src/client/watch-starts.ts";
import type { RangeAnswer } from "../src/store-port.ts";
import type { CallOptions } from "../src/waiting/deadline.ts";
import { JoinedSignal } from "../src/waiting/signals.ts";

const KEY = { key: Uint8Array.of(1) };

/** A store whose reads the test answers, by their numbers and in any order. */
function manualStore() {
  const reads: ((answer: RangeAnswer) => void)[] = [];
  const range = () => new Promise<RangeAnswer>((resolve) => reads.push(resolve));
  const clock = { now: () => 0, setTimer: () => ({ cancel() {} }) };
  const starts = new WatchStarts({ range } as never, clock as never);
  const answer = (nth: number, revision: number): Promise<void> => {
    reads[nth]?.({ revision, kvs: [], count: 0, more: false } as never);
    return setImmediate();
  };
  const watch = () => starts.begin(undefined, new JoinedSignal())();
  return { starts, answer, watch, get: () => starts.read(KEY, {}, range) };
}

test("a read that is answered first gives the watches before it their start, and no later one", async () => {
  const { answer, watch, get } = manualStore();
  const [earlier, read, later] = [watch(), get(), watch()];
  await answer(0, 5);
  await answer(1, 8);
  assert.deepEqual([await earlier, (await read).revision, await later], [6, 5, 9]);
});

test("a read is repeated if it is older than the start of any watch before it", async () => {
  const { answer, watch, get } = manualStore();
  const first = watch();
  await setImmediate();
  const [second, read] = [watch(), get()];
  await answer(0, 8);
  await answer(1, 5);
  await answer(3, 9);
  assert.deepEqual([await first, await second, (await read).revision], [9, 9, 9]);
});

test("a command doesn't overtake one that has waited for the start of a watch", async () => {
  for (let jobs = 0; jobs < 20; jobs++) {
    const { starts, answer, watch } = manualStore();
    const sent: number[] = [];
    const send = (nth: number) => starts.after({}, async () => sent.push(nth));
    void watch();
    void send(1);
    await setImmediate();
    void answer(0, 5);
    for (let left = jobs; left > 0; left--) await undefined;
    await send(2);
    assert.deepEqual(sent, [1, 2], `after ${jobs} promise jobs`);
  }
});

test("a read that never ends, as in a simulated member that was killed, doesn't keep its store", async () => {
  let reads = 0;
  const abandon = () => {
    const store = {
      range: (_request: unknown, { signal }: CallOptions) =>
        new Promise((resolve) => {
          reads++;
          signal?.addEventListener("abort", () => resolve(store));
        }),
    };
    const starts = new WatchStarts(store as never, { now: () => 0 } as never);
    starts.begin(undefined, new AbortController().signal);
    return new WeakRef(store);
  };
  const abandoned = abandon();

  setFlagsFromString("--expose-gc");
  await setImmediate();
  runInNewContext("gc")();

  assert.deepEqual([reads, abandoned.deref()], [1, undefined]);
});
