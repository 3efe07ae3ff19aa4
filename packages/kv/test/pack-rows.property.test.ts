/** The rows of packs have a faster reader and writer than their table, with the same results. */

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { ROWS, type Row } from "../src/packs/pack-block.ts";
import { Message } from "../src/protobuf/message.ts";

const ROW = ROWS.fields.rows.type as Message<Row>;
const TABLE = new Message<Row>("PackRow", ROW.fields);

const number = fc.oneof(fc.constant(0), fc.nat(300), fc.maxSafeNat());
const bytes = fc.uint8Array({ maxLength: 3 });
const row = fc.record({
  key: bytes,
  createRevision: number,
  modRevision: number,
  version: number,
  value: bytes,
  lease: fc.oneof(fc.constant(0n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)),
  valueBytes: number,
  valueCrc: number,
});

test("a row has the bytes of its table, and is also read with repeated fields or cut short", () => {
  fc.assert(
    fc.property(row, row, fc.nat(120), (one, other, length) => {
      assert.deepEqual(ROW.encode(one), TABLE.encode(one));
      const both = Uint8Array.of(...ROW.encode(one), ...ROW.encode(other)).subarray(0, length);
      assert.deepEqual(ROW.decode(both), TABLE.decode(both));
    }),
    { numRuns: 300, seed: 52 },
  );
});
