/** The read with which a watch finds its first revision. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { WatchStarts } from "../src/client/watch-starts.ts";
import type { CallOptions } from "../src/waiting/deadline.ts";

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
    new WatchStarts(store as never, { now: () => 0 } as never).readOnce();
    return new WeakRef(store);
  };
  const abandoned = abandon();

  setFlagsFromString("--expose-gc");
  await setImmediate();
  runInNewContext("gc")();

  assert.deepEqual([reads, abandoned.deref()], [1, undefined]);
});
