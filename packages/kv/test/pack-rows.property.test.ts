/** The rows of packs have a faster reader and writer than their table, with the same results. */

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { ROWS, type Row } from "../src/packs/pack-block.ts";
import { RowReader } from "../src/packs/row-reader.ts";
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
  valueBytes: fc.nat(),
  valueCrc: fc.nat(2 ** 32 - 1),
});

test("a row has the bytes of its table, and is read back unless it is cut short", () => {
  fc.assert(
    fc.property(row, row, fc.nat(), (one, other, cut) => {
      const encoded = ROWS.encode({ rows: [one] });
      assert.deepEqual(ROW.encode(one), TABLE.encode(one));
      assert.equal(new RowReader(encoded.subarray(0, cut % encoded.length)).next(), false);
      const reader = new RowReader(ROWS.encode({ rows: [one, other] }));
      for (const { valueBytes, valueCrc, ...kv } of [one, other]) {
        assert.ok(reader.next());
        assert.equal(reader.valueBytes, valueBytes);
        assert.deepEqual(reader.version(undefined, 7), {
          ...kv,
          valueAt: 7,
          valueCrc: valueCrc | 0,
        });
      }
      assert.equal(reader.hasMore, false);
    }),
    { numRuns: 300, seed: 52 },
  );
});
