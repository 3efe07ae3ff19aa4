/**
 * Reads a snapshot whose packs may be damaged. Unlike `framesOf`, it takes the length of a pack
 * from the frame before it, and so doesn't depend on any byte of the pack.
 */

import type { Crc32, PackFile } from "../packs/pack-files.ts";
import { decodeFrame, type Frame, LENGTH_BYTES } from "../snapshot/snapshot-frame.ts";

/** A pack as it was found in a snapshot. */
export interface FoundPack {
  readonly listed: PackFile;
  /** The number of bytes before it. */
  readonly at: number;
  /** The checksum of its bytes as they are. */
  readonly crc: number;
}

export type FrameWithPack =
  | { readonly frame: Frame; readonly found?: undefined }
  | {
      readonly frame: Frame & { readonly pack: NonNullable<Frame["pack"]> };
      readonly found: FoundPack;
      readonly bytes: Uint8Array;
    };

/** Throws if anything but the packs is malformed. */
export async function* framesWithPacks(
  chunks: AsyncIterable<Uint8Array>,
  crc32: Crc32,
): AsyncGenerator<FrameWithPack, void> {
  const input = new Input(chunks);
  for (let isLast = false; !isLast; ) {
    const length = new DataView((await input.take(LENGTH_BYTES)).buffer).getUint32(0, true);
    const frame = decodeFrame(await input.take(length));
    const { pack } = frame;
    isLast = frame.isLast;
    if (pack === undefined) {
      yield { frame };
      continue;
    }
    // The number of rows bounds loops and allocations, and may be damaged as well.
    if (pack.rows < 0 || pack.rows > Math.min(pack.length, 8 * pack.needed.length)) {
      throw new Error("The snapshot of the store is damaged");
    }
    const at = input.position;
    const bytes = await input.take(pack.length);
    const listed = { id: pack.id, length: pack.length, crc: pack.crc };
    yield { frame: { ...frame, pack }, found: { listed, at, crc: crc32(bytes) }, bytes };
  }
}

class Input {
  position = 0;
  readonly #chunks: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Returns a copy. A damaged length costs no memory beyond twice the bytes that arrive. */
  async take(length: number): Promise<Uint8Array> {
    let taken = new Uint8Array(0);
    for (let filled = 0; filled < length; ) {
      if (this.#rest.length === 0) {
        const { done, value } = await this.#chunks.next();
        if (done === true) throw new Error("The snapshot of the store ends too early");
        this.#rest = value;
      }
      const part = this.#rest.subarray(0, length - filled);
      if (filled + part.length > taken.length) {
        const before = taken;
        taken = new Uint8Array(Math.min(length, 2 * (filled + part.length)));
        taken.set(before);
      }
      taken.set(part, filled);
      filled += part.length;
      this.#rest = this.#rest.subarray(part.length);
    }
    this.position += length;
    return taken;
  }
}
