/** The search for a later batch, which tells damage from a torn write, skips no record. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../src/bytes/byte-writer.ts";
import { laterBatch, putFrame } from "../src/store/wal/frame.ts";
import { MARK } from "../src/store/wal/record.ts";

test("a later record is found whatever the sizes of its length and of its distance are", () => {
  const sizes = [0, 200, 20_000, 2_100_000];
  for (const [dataBytes, back] of sizes.flatMap((a) => sizes.map((b) => [a, b] as const))) {
    const [key, start] = [0xfedc_ba98, back + 50];
    const writer = new ByteWriter(64);
    writer.raw(new Uint8Array(start).fill(0x91));
    const data = new Uint8Array(dataBytes);
    const entries = [{ kind: "command", index: 1, term: 1, time: 0, data }] as const;
    putFrame(writer, { ...MARK, entries }, { key, offset: start, sum: 0 }, start - back);
    const part = { start: start - 40, end: start + 1 };
    assert.equal(laterBatch(writer.view(), 1, key, part)?.start, start);
  }
});
