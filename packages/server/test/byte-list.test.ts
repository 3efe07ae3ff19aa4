/** The memory of a long write is used again, but only after the write has ended. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteList, recycle } from "../src/http2/byte-list.ts";

function filled(length: number, byte: number) {
  const list = new ByteList();
  list.add(Buffer.alloc(length, byte));
  return list.take();
}

test("a recycled buffer goes to one list, which shows none of its old bytes", () => {
  const [written, pending] = [filled(500_000, 1), filled(500_000, 2)];
  recycle(written);
  const [small, next, other] = [filled(100, 3), filled(400_000, 4), filled(400_000, 5)];
  assert.ok(next.buffer === written.buffer && small.buffer !== written.buffer);
  assert.ok(pending.equals(Buffer.alloc(500_000, 2)));
  assert.ok(next.equals(Buffer.alloc(400_000, 4)));
  assert.ok(other.equals(Buffer.alloc(400_000, 5)));
});

test("neither a part of Node's pool nor a huge buffer is kept", () => {
  const { poolSize } = Buffer;
  Buffer.poolSize = 1 << 20;
  const [neighbor, short, long] = [Buffer.allocUnsafe(100_000), filled(9, 2), filled(100_000, 2)];
  Buffer.poolSize = poolSize;
  for (const taken of [short, long]) {
    recycle(taken);
    assert.ok(filled(500_000, 3).buffer !== neighbor.buffer);
  }
  const huge = filled(3 << 20, 1);
  recycle(huge);
  assert.ok(filled(3 << 20, 2).buffer !== huge.buffer);
});
