/** Bytes that are appended to one buffer, which takes no memory while there are none. */

import { NO_BYTES } from "./frames.ts";

const FIRST_BYTES = 256;
const SPARE_BYTES_MIN = 64 << 10;
const SPARE_BYTES_MAX = 2 << 20;

/**
 * All connections share this buffer, which is kept for reuse. With a new buffer for each write, a
 * long response would cause a full garbage collection every few dozen megabytes.
 */
let spare: Buffer = NO_BYTES;

/** Allows any list to overwrite bytes that `take` has returned. Never pass the same bytes twice. */
export function recycle(taken: Buffer): void {
  if (taken.length < SPARE_BYTES_MIN) return;
  if (taken.buffer.byteLength <= SPARE_BYTES_MAX) spare = Buffer.from(taken.buffer);
}

export class ByteList {
  buffer: Buffer = NO_BYTES;
  length = 0;
  /** What was taken last. About as much tends to follow, and growing in steps leaves garbage. */
  #expectedBytes = 0;

  /** Adds `count` bytes that the caller must set, and returns where they begin. */
  extend(count: number): number {
    const at = this.length;
    this.length += count;
    if (this.length > this.buffer.length) {
      const larger = allocate(Math.max(FIRST_BYTES, this.#expectedBytes, 2 * at + count));
      if (at > 0) this.buffer.copy(larger, 0, 0, at);
      this.buffer = larger;
    }
    return at;
  }

  add(bytes: Uint8Array, from = 0, to: number = bytes.length): void {
    const at = this.extend(to - from);
    this.buffer.set(to - from === bytes.length ? bytes : bytes.subarray(from, to), at);
  }

  /** Empties the list. The bytes are not overwritten before `recycle`. */
  take(): Buffer {
    if (this.length === 0) return NO_BYTES;
    const bytes = this.buffer.subarray(0, this.length);
    this.#expectedBytes = this.length + (this.length >> 2);
    this.buffer = NO_BYTES;
    this.length = 0;
    return bytes;
  }
}

function allocate(bytes: number): Buffer {
  if (bytes < SPARE_BYTES_MIN) return Buffer.allocUnsafe(bytes);
  // This one may become the spare, so it must not be a part of Node's shared pool.
  if (bytes > spare.length || 4 * bytes < spare.length) return Buffer.allocUnsafeSlow(bytes);
  const buffer = spare;
  spare = NO_BYTES;
  return buffer;
}
