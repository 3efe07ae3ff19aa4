/** Finds the frames of a snapshot in chunks of any size, and the versions in its packs. */

import { damaged, readBlock } from "../packs/pack-block.ts";
import type { Crc32, PackFile } from "../packs/pack-files.ts";
import type { KeyValue } from "../response.ts";
import { decodeFrame, type Frame, LENGTH_BYTES } from "./snapshot-frame.ts";

/** A frame, or a block of the pack that follows it. */
export interface ReadFrame extends Frame {
  /** Undefined for each that isn't needed. The bytes are valid until the next frame is read. */
  readonly rows?: readonly (KeyValue | undefined)[];
  /** Set if these are its last rows. */
  readonly endedPack?: PackFile;
}

/** Throws if the bytes are not a snapshot, or have packs and `crc32` is missing. */
export async function* framesOf(
  chunks: AsyncIterable<Uint8Array>,
  crc32?: Crc32,
): AsyncGenerator<ReadFrame> {
  let frame: Frame | undefined;
  /** Rows of the frame's pack that have been read. */
  let done = 0;
  /** Bytes of that pack that have yet to come. */
  let left = 0;
  const isInPack = (): boolean => done < (frame?.pack?.rows ?? 0);
  for await (const message of messagesOf(chunks, isInPack)) {
    if (frame?.pack === undefined || !isInPack()) {
      [frame, done] = [decodeFrame(message), 0];
      left = frame.pack?.length ?? 0;
      yield frame;
      continue;
    }
    if (crc32 === undefined) throw new Error("The snapshot of the store has packs");
    const { id, length, crc, needed } = frame.pack;
    const rows = readBlock(message, { id, crc32 }, (row) => hasBit(needed, done + row));
    done += rows.length;
    left -= LENGTH_BYTES + message.length;
    // A block that is repeated or missing has valid checksums.
    if (!isInPack() && (done !== frame.pack.rows || left !== 0)) throw damaged();
    yield { ...frame, rows, ...(!isInPack() && { endedPack: { id, length, crc } }) };
  }
}

export function hasBit(bits: Uint8Array, nth: number): boolean {
  return ((bits[nth >>> 3] ?? 0) & (1 << (nth & 7))) !== 0;
}

/** Messages share their memory while `isShared` is true: new buffers cause garbage collections. */
async function* messagesOf(
  chunks: AsyncIterable<Uint8Array>,
  isShared: () => boolean,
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
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; ) {
      const part = chunk.subarray(at, at + target.length - filled);
      target.set(part, filled);
      at += part.length;
      filled += part.length;
      if (filled < target.length) break;
      if (!isLength) yield target;
      target = isLength
        ? allocate(new DataView(target.buffer).getUint32(0, true))
        : new Uint8Array(LENGTH_BYTES);
      isLength = !isLength;
      filled = 0;
    }
  }
  if (filled > 0 || !isLength) throw new Error("The snapshot of the store ends too early");
}
