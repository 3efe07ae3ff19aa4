/** Ranges by creation with a limit, which long ranges answer from an index. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Operation, type RangeRequest, Store } from "@holdfast/kv";
import fc from "fast-check";

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));
const QUEUE = { key: bytes("q/"), rangeEnd: bytes("q0"), sortTarget: "create" } as const;

type Draw = (below: number) => number;

/** Without a limit, the store scans and sorts. */
function check(store: Store, request: RangeRequest & { readonly limit: number }): void {
  const all = store.range({ ...request, limit: 0 });
  const { limit } = request;
  const expected =
    "kvs" in all ? { ...all, kvs: all.kvs.slice(0, limit), more: all.kvs.length > limit } : all;
  assert.deepEqual(store.range(request), expected);
}

function drawRange(store: Store, draw: Draw): RangeRequest & { readonly limit: number } {
  const past = (): number => (draw(3) === 0 ? Math.max(1, store.revision - draw(1 + draw(90))) : 0);
  return {
    ...QUEUE,
    sortOrder: draw(2) === 0 ? "ascend" : "descend",
    limit: 1 + draw(3),
    revision: past(),
    maxCreateRevision: past(),
    minCreateRevision: draw(4) === 0 ? past() : 0,
    minModRevision: draw(8) === 0 ? past() : 0,
  };
}

function change(store: Store, draw: Draw): void {
  const key = (): Uint8Array => bytes(`${"pqqqqr"[draw(6)]}/${draw(150)}`);
  const roll = draw(100);
  if (roll < 40) {
    store.apply({ kind: "put", key: key() }, 0);
  } else if (roll < 55) {
    // The read sees a revision that isn't complete.
    const put = (): Operation => ({ kind: "put", key: key() });
    const read = { kind: "range", ...QUEUE, sortOrder: "descend", limit: 2 } as const;
    const success = [put(), read, { ...read, limit: 0 }, put(), put()];
    const response = store.apply({ kind: "txn", success }, 0);
    const [, some, all] = response?.kind === "txn" ? response.responses : [];
    assert.ok(some?.kind === "range" && all?.kind === "range");
    assert.deepEqual(some.kvs, all.kvs.slice(0, 2));
  } else if (roll < 98) {
    const oldest = store.range({ ...QUEUE, limit: 1 });
    const head = "kvs" in oldest && oldest.count > 40 ? oldest.kvs[0]?.key : undefined;
    store.apply({ kind: "delete-range", key: (draw(4) > 0 && head) || key() }, 0);
  } else if (draw(3) === 0) {
    store.apply({ kind: "compact", revision: store.revision - draw(2) * draw(30) }, 0);
    store.clean(10_000);
  }
}

test("the index by creation gives what a scan gives, through deletions and compactions", () => {
  fc.assert(
    fc.property(fc.noShrink(fc.infiniteStream(fc.noBias(fc.nat()))), (numbers) => {
      const draw: Draw = (below) => numbers.next().value % below;
      const store = new Store();
      for (let step = 0; step < 800; step++) {
        change(store, draw);
        // Now and then the index falls far behind.
        if (draw(200) === 0) {
          for (let put = 0; put < 2000; put++) store.apply({ kind: "put", key: bytes("x") }, 0);
        }
        if (draw(2) === 0) check(store, drawRange(store, draw));
      }
    }),
    { numRuns: 4, seed: 1 },
  );
});
