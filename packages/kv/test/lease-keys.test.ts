/** The memory that leases take for their keys. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { KeySpace } from "../src/storage/key-space.ts";
import { Leases } from "../src/store/leases.ts";
import { ResponseBudget } from "../src/store/response-budget.ts";
import { Writer } from "../src/store/writer.ts";

test("a lease forgets the keys that have left it, once their revision is complete", () => {
  const leases = new Leases();
  const keys = new KeySpace();
  const writer = new Writer(keys, leases, 2, {
    puts: 0,
    deletions: 0,
    txns: 0,
    ranges: 0,
  });
  const put = (key: number, lease: bigint) => writer.put({ key: Uint8Array.of(key), lease });
  const counts = (): number[] => [1n, 2n].map((id) => [...leases.keysOf(id)].length);
  for (const id of [1n, 2n]) leases.grant(id, 60, 0);
  for (const key of [1, 2, 3, 4]) put(key, 1n);
  writer.endRevision();

  put(1, 2n);
  put(2, 0n);
  put(3, 1n);
  Array.from(writer.deleteRange({ key: Uint8Array.of(4) }, new ResponseBudget(0, keys)));

  assert.deepEqual(counts(), [4, 1]);
  writer.endRevision();
  assert.deepEqual(counts(), [1, 1]);
});
