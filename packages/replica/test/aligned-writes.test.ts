/** The chunks of a snapshot reach its file in whole blocks. */

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { AlignedWrites } from "../src/store/snapshots/aligned-writes.ts";

test("all bytes are written once and in order, and only the last write ends within a block", () => {
  const chunkLists = fc.array(fc.uint8Array({ maxLength: 3000, size: "max" }));
  const sizes = fc.constantFrom(1, 16, 2048);
  const property = fc.property(chunkLists, fc.nat(100), sizes, (chunks, start, blockBytes) => {
    const written: Uint8Array[] = [];
    let end = start;
    const write = (position: number, bytes: Uint8Array): void => {
      assert.equal(position, end);
      assert.ok(written.length === 0 || position % blockBytes === 0);
      assert.ok(bytes.length > 0 && bytes.length <= blockBytes);
      written.push(bytes.slice());
      end += bytes.length;
    };
    const writes = new AlignedWrites({ write }, start, blockBytes);
    for (const chunk of chunks) {
      const reused = chunk.slice();
      writes.add(reused);
      reused.fill(0);
    }
    writes.flush();
    assert.deepEqual(Buffer.concat(written), Buffer.concat(chunks));
  });
  fc.assert(property, { seed: 1, numRuns: 40 });
});
