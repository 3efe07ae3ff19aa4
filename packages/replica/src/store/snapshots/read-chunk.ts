/** Reads a snapshot in chunks, for a peer or a backup. */

import { EMPTY } from "@holdfast/raft";
import { DiskError } from "../../ports.ts";
import { openImage } from "../packs/checkpoint.ts";
import { encodePreamble } from "../packs/incoming-checkpoint.ts";
import type { PackReader } from "../packs/pack-reader.ts";
import type { PackTable } from "../packs/pack-table.ts";
import { isContentError } from "./incoming-snapshot.ts";
import type { Stored } from "./stored.ts";

export interface Chunk {
  readonly data: Uint8Array;
  readonly done: boolean;
}

interface ChunkOptions {
  readonly offset: number;
  readonly chunkBytes: number;
  /** See `DiskFile.read`. */
  readonly into: Uint8Array | undefined;
  /** A checkpoint then begins with the table of its packs in place of its header (packs-7). */
  readonly announcesPacks: boolean;
}

/** Each chunk needs its length, and encoding it takes as long as reading the chunk. */
const PREAMBLES = new WeakMap<PackTable, Uint8Array>();

/** Undefined if the snapshot can't be read. */
export async function readChunk(
  reader: PackReader,
  stored: Stored,
  { offset, chunkBytes, announcesPacks, into }: ChunkOptions,
): Promise<Chunk | undefined> {
  const table = announcesPacks ? stored.table : undefined;
  const preamble = table === undefined ? EMPTY : preambleOf(table, stored.format);
  if (offset < preamble.length) {
    return { data: preamble.slice(offset, offset + chunkBytes), done: false };
  }
  const omittedBytes = table === undefined ? 0 : stored.bytes - table.payloadBytes;
  const at = offset - preamble.length + omittedBytes;
  try {
    const file = await openImage(reader.imageDisk(stored.table?.packs ?? []), stored);
    try {
      const data = await file.read(at, chunkBytes, into);
      const done = at + data.length >= stored.bytes;
      return data.length > 0 || done ? { data, done } : undefined;
    } finally {
      await file.close();
    }
  } catch (error) {
    if (error instanceof DiskError || isContentError(error)) return undefined;
    throw error;
  }
}

function preambleOf(table: PackTable, format: number | undefined): Uint8Array {
  const preamble = PREAMBLES.get(table) ?? encodePreamble(table, format);
  PREAMBLES.set(table, preamble);
  return preamble;
}
