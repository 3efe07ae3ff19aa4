/** The store against its naive twin: the same requests, the same responses. */

import assert from "node:assert/strict";
import process from "node:process";
import { test } from "node:test";
import { Store } from "@holdfast/kv";
import { NaiveStore } from "@holdfast/testkit";
import fc from "fast-check";
import { isAccepted, SCRIPT } from "./random-requests.ts";

/** Set SEED to test other cases. One seed in a hundred draws no read of a compacted revision. */
const SEED = Number(process.env["SEED"] ?? 1);

test("Store: it answers each request as its naive twin does, whenever its space is freed", () => {
  const seen = new Map<string, number>();
  fc.assert(
    fc.property(SCRIPT, (script) => {
      const [store, twin] = [new Store({ hashSeed: 1, slabBytes: 512 }), new NaiveStore()];
      let timeMs = 0;
      for (const { request, waitMs, clean } of script) {
        timeMs += waitMs;
        if (!isAccepted(request)) continue;
        const [response, expected] =
          request.kind === "range"
            ? [store.range(request), twin.range(request)]
            : [store.apply(request, timeMs), twin.apply(request, timeMs)];
        assert.deepEqual(response, expected);
        const outcome = "kind" in expected && expected.kind === "refused" ? expected.error : "ok";
        seen.set(`${request.kind} ${outcome}`, (seen.get(`${request.kind} ${outcome}`) ?? 0) + 1);
        store.clean(clean);
      }
    }),
    { seed: SEED, numRuns: 200 },
  );
  const rare = [
    "put lease-not-found",
    "put key-not-found",
    "range compacted",
    "range future-revision",
    "txn ok",
    "compact ok",
    "compact compacted",
    "lease-grant lease-exists",
    "lease-revoke ok",
  ];
  for (const one of rare) assert.ok((seen.get(one) ?? 0) >= 1, `${one}: ${seen.get(one)}`);
});
