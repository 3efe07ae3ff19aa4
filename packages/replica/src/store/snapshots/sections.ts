/**
 * Several streams of bytes in one, whose lengths aren't known beforehand: each chunk comes after
 * its length, and an empty chunk ends a stream.
 */

import { assert, EMPTY } from "@holdfast/raft";
import { ByteReader } from "../../bytes/byte-reader.ts";
import { ByteWriter } from "../../bytes/byte-writer.ts";
import type { Piece } from "../packs/pack.ts";

const LENGTH_BYTES = 4;

/** The chunk with its length. */
export function* chunkOf<T extends Piece>(data: T): Generator<T | Uint8Array> {
  if (data.length === 0) return;
  yield lengthOf(data);
  yield data;
}

/** Ends a stream. */
export const END: Uint8Array = lengthOf(EMPTY);

function lengthOf(data: Piece): Uint8Array {
  const writer = new ByteWriter(LENGTH_BYTES);
  writer.u32(data.length);
  return writer.take();
}

/** Reads the streams. The chunks may arrive in other sizes than they were written. */
export class SectionReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  /** What has arrived and wasn't read yet. */
  #rest: Uint8Array = EMPTY;
  /** The number of bytes that have been read, lengths included. */
  position = 0;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** The next `bytes` bytes, or fewer if there are no more. */
  async take(bytes: number): Promise<Uint8Array> {
    const taken = new ByteWriter(bytes);
    while (taken.length < bytes) {
      const part = await this.some(bytes - taken.length);
      if (part.length === 0) break;
      taken.raw(part);
    }
    return taken.take();
  }

  /** Reads a whole stream. The one before must have been read to its end. */
  async *stream(): AsyncGenerator<Uint8Array, void, undefined> {
    for (;;) {
      const length = new ByteReader(await this.take(LENGTH_BYTES));
      let left = length.u32();
      assert(length.ok, "sections: a length is missing");
      if (left === 0) return;
      while (left > 0) {
        const part = await this.some(left);
        assert(part.length > 0, "sections: a chunk ends early");
        left -= part.length;
        yield part;
      }
    }
  }

  /** At most `bytesMax` bytes. None only at the end. */
  async some(bytesMax: number): Promise<Uint8Array> {
    while (this.#rest.length === 0) {
      const { done, value } = await this.#chunks.next();
      if (done === true) return EMPTY;
      this.#rest = value;
    }
    const part = this.#rest.subarray(0, bytesMax);
    this.#rest = this.#rest.subarray(bytesMax);
    this.position += part.length;
    return part;
  }
}
