/** Large packets are sent without a copy, in the same frames as small ones. */

import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { FRAME_HEADER_BYTES, FrameReader } from "@holdfast/replica";
import { writeFrames } from "../src/network/write-frames.ts";

test("packets of any mix of sizes arrive whole, and a full socket is reported", async () => {
  for (const lengths of [[0], [1, 300], [200_000], [1, 300_000, 2], [70_000, 1, 1]]) {
    const packets = lengths.map((length, nth) => new Uint8Array(length).fill(nth + 1));
    const bytes = lengths.reduce((sum, length) => sum + FRAME_HEADER_BYTES + length, 0);
    const socket = new PassThrough({ highWaterMark: 1000 });
    const received: Uint8Array[] = [];
    const reader = new FrameReader(1e6, (payload) => received.push(payload));

    assert.equal(writeFrames(socket as unknown as Socket, packets, bytes), bytes < 1000);

    for await (const chunk of socket.end()) reader.push(chunk);
    assert.deepEqual(received, packets);
  }
});
