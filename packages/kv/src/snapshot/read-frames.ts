/** Finds the frames of a snapshot in chunks of any size, and the versions in its packs. */

import { blankOf } from "../cache/late-values.ts";
import { damaged, readBlock } from "../packs/pack-block.ts";
import type { Crc32, PackFile, PackSource } from "../packs/pack-files.ts";
import { blockStartsOf } from "../packs/pack-rows.ts";
import type { PackedVersion } from "../packs/row-reader.ts";
import { decodeFrame, type Frame, LENGTH_BYTES } from "./snapshot-frame.ts";

/** A frame, or a block of the pack that follows it. */
export interface ReadFrame extends Frame {
  /** Undefined for each that isn't needed. The bytes are valid until the next frame is read. */
  readonly rows?: readonly (PackedVersion | undefined)[];
  /** The bytes that have these rows, without their length. Undefined if the values were skipped. */
  readonly block?: Uint8Array;
  /** Set if these are its last rows. */
  readonly endedPack?: PackFile;
}

/**
 * Throws if the bytes are not a snapshot, or have packs and `crc32` is missing. With `source`, the
 * bytes of the packs are ignored: their rows come from the files, with blanks for large values.
 */
export async function* framesOf(
  chunks: AsyncIterable<Uint8Array>,
  crc32?: Crc32,
  source?: Pick<PackSource, "read">,
): AsyncGenerator<ReadFrame> {
  let frame: Frame | undefined;
  /** Rows of the frame's pack that have been read. */
  let done = 0;
  /** Bytes of that pack that have yet to come. */
  let left = 0;
  const isInPack = (): boolean => source === undefined && done < (frame?.pack?.rows ?? 0);
  const skipped = (): number => (source === undefined ? 0 : left);
  for await (const block of messagesOf(chunks, isInPack, skipped)) {
    if (frame?.pack === undefined || !isInPack()) {
      [frame, done] = [decodeFrame(block), 0];
      left = frame.pack?.length ?? 0;
      yield frame;
      if (source !== undefined) yield* rowsFrom(source, frame, required(crc32));
      continue;
    }
    const { id, length, crc, needed } = frame.pack;
    const key = { id, crc32: required(crc32), at: length - left + LENGTH_BYTES };
    const rows = readBlock(block, key, (row) => hasBit(needed, done + row));
    done += rows.length;
    left -= LENGTH_BYTES + block.length;
    // A block that is repeated or missing has valid checksums.
    if (!isInPack() && (done !== frame.pack.rows || left !== 0)) throw damaged();
    yield { ...frame, rows, block, ...(!isInPack() && { endedPack: { id, length, crc } }) };
  }
}

async function* rowsFrom(
  source: Pick<PackSource, "read">,
  frame: Frame,
  crc32: Crc32,
): AsyncGenerator<ReadFrame> {
  if (frame.pack === undefined) return;
  const { id, length, crc, needed } = frame.pack;
  const file = { id, length, crc };
  let done = 0;
  for await (const { bytes, at } of blockStartsOf(file, source.read.bind(source, file))) {
    const rows = readBlock(bytes, { id, crc32, at }, (row) => hasBit(needed, done + row), blankOf);
    done += rows.length;
    yield { ...frame, rows, ...(done === frame.pack.rows && { endedPack: file }) };
  }
  if (done !== frame.pack.rows) throw damaged();
}

function required(crc32: Crc32 | undefined): Crc32 {
  if (crc32 === undefined) throw new Error("The snapshot of the store has packs");
  return crc32;
}

export function hasBit(bits: Uint8Array, nth: number): boolean {
  return ((bits[nth >>> 3] ?? 0) & (1 << (nth & 7))) !== 0;
}

/**
 * Messages share their memory while `isShared` is true: new buffers cause garbage collections.
 * After each message, `skipped` says how many bytes to pass over.
 */
async function* messagesOf(
  chunks: AsyncIterable<Uint8Array>,
  isShared: () => boolean,
  skipped: () => number,
): AsyncGenerator<Uint8Array> {
  let shared = new Uint8Array(0);
  const allocate = (length: number): Uint8Array => {
    if (!isShared()) return new Uint8Array(length);
    if (shared.length < length) shared = new Uint8Array(length);
    return shared.subarray(0, length);
  };
  /** The length of the next message, or the message. */
  let target: Uint8Array = new Uint8Array(LENGTH_BYTES);
  let isLength = true;
  let filled = 0;
  /** The position in the current chunk. It is beyond the chunk while bytes are skipped. */
  let at = 0;
  for await (const chunk of chunks) {
    while (at < chunk.length) {
      const part = chunk.subarray(at, at + target.length - filled);
      target.set(part, filled);
      at += part.length;
      filled += part.length;
      if (filled < target.length) break;
      if (!isLength) {
        yield target;
        at += skipped();
      }
      target = isLength
        ? allocate(new DataView(target.buffer).getUint32(0, true))
        : new Uint8Array(LENGTH_BYTES);
      isLength = !isLength;
      filled = 0;
    }
    at -= chunk.length;
  }
  if (filled > 0 || !isLength) throw new Error("The snapshot of the store ends too early");
}
