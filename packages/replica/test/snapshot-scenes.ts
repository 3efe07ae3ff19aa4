/** Snapshots for the tests of the store: their bytes, and the chunks that a peer would send. */

import assert from "node:assert/strict";
import type { SnapshotChunk, SnapshotMeta } from "@holdfast/raft";
import { openSnapshots, type SnapshotStore } from "@holdfast/replica";
import { IDENTITY } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { makeDisk } from "./crashes.ts";
import { snapshotMeta } from "./writes.ts";

export const CHUNK_BYTES = 64;

export function open(disk: SimDisk): Promise<SnapshotStore> {
  return openSnapshots(disk, { identity: IDENTITY, chunkBytes: CHUNK_BYTES });
}

/** Bytes that depend on their offset, so that misplaced ones are noticed. */
export function state(length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, at) => (at * 7 + (at >> 6)) & 255);
}

export async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all: number[] = [];
  for await (const chunk of chunks) all.push(...chunk);
  return Uint8Array.from(all);
}

/** The chunks that a peer would send of a snapshot of `length` bytes. */
export async function transferOf(
  length: number,
  meta: SnapshotMeta = snapshotMeta(50, 3),
): Promise<{ chunks: readonly SnapshotChunk[]; meta: SnapshotMeta }> {
  const sender = await open(makeDisk());
  await sender.save(meta, [state(length)]);
  const chunks: SnapshotChunk[] = [];
  for (let offset = 0; ; ) {
    const chunk = await sender.chunk(meta.index, offset);
    assert.ok(chunk !== undefined);
    chunks.push({ from: 2, snapshot: meta, offset, ...chunk });
    if (chunk.done) return { chunks, meta };
    offset += chunk.data.length;
  }
}
