/**
 * Writes integers and byte strings, as used in packets, the log and snapshots. Layout:
 * docs/internals/wire-format.md, "Field types".
 */

import { assert, isCount } from "@holdfast/raft";
import { crc32Of } from "./crc32.ts";

/** Maximum length of an encoded count: 2^53 - 1 has 53 bits, 7 per byte. */
export const COUNT_BYTES_MAX = 8;

/** Up to this length, a loop copies faster than a call of `set`. */
const SHORT_BYTES = 24;

/**
 * Writes to memory that grows as needed. Read the output with `view` and discard it with `reset`,
 * or keep it with `take`. Outputs that are taken don't overlap, but many small ones share one
 * allocation, because allocating costs more than writing.
 */
export class ByteWriter {
  private readonly capacityBytes: number;
  private bytes: Uint8Array;
  /** The memory of `bytes`, once it was needed. Asking `bytes` for it is slow. */
  private buffer: ArrayBufferLike | undefined;
  /** A view of the same memory, created when first needed. */
  private data: DataView | undefined;
  /** Everything before this offset was taken. */
  private start = 0;
  private at = 0;

  /** Allocates memory in blocks of `capacityBytes`, or larger ones for larger outputs. */
  constructor(capacityBytes: number) {
    this.capacityBytes = capacityBytes;
    this.bytes = new Uint8Array(capacityBytes);
  }

  /** Length of the output that wasn't taken yet, in bytes. */
  get length(): number {
    return this.at - this.start;
  }

  /** The output that wasn't taken yet. Valid until the writer is used again. */
  view(): Uint8Array {
    this.buffer ??= this.bytes.buffer;
    return new Uint8Array(this.buffer, this.start, this.at - this.start);
  }

  /** Returns the output and starts a new one. The returned memory is never overwritten. */
  take(): Uint8Array {
    const taken = this.view();
    this.start = this.at;
    return taken;
  }

  /** Discards the output that wasn't taken yet. */
  reset(): void {
    this.at = this.start;
  }

  /** The checksum of the output from offset `from` on, see `crc32`. */
  crc32(from: number, seed: number): number {
    this.data ??= new DataView(this.bytes.buffer);
    return crc32Of(this.data, seed, this.start + from, this.at);
  }

  /** Makes space for `bytes` more bytes at once. Optional: it avoids growing in several steps. */
  reserve(bytes: number): void {
    if (this.at + bytes > this.bytes.length) this.grow(bytes);
  }

  byte(value: number): void {
    if (this.at === this.bytes.length) this.grow(1);
    this.bytes[this.at++] = value;
  }

  /** Little endian. */
  u16(value: number): void {
    this.byte(value);
    this.byte(value >>> 8);
  }

  /** Little endian. */
  u32(value: number): void {
    if (this.at + 4 > this.bytes.length) this.grow(4);
    putU32At(this.bytes, this.at, value);
    this.at += 4;
  }

  /**
   * An integer from 0 to 2^53 - 1, with 7 bits per byte, low bits first. The high bit is set in all
   * bytes except the last.
   */
  count(value: number): void {
    // A number that fits into 31 bits is a count, so only the others can fail the assertion.
    if ((value & 0x7fffffff) !== value) assert(isCount(value), "bytes: number out of range");
    if (this.at + COUNT_BYTES_MAX > this.bytes.length) this.grow(COUNT_BYTES_MAX);
    const bytes = this.bytes;
    let at = this.at;
    let rest = value;
    while (rest > 0x7fffffff) {
      bytes[at++] = (rest % 0x80) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    while (rest > 0x7f) {
      bytes[at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    bytes[at++] = rest;
    this.at = at;
  }

  /**
   * The difference `to - from` of two counts. In the first byte, bit 0 is the sign and bits 1 to 6
   * are the low bits of the magnitude.
   */
  difference(from: number, to: number): void {
    const areSmall = (from & 0x7fffffff) === from && (to & 0x7fffffff) === to;
    if (!areSmall) assert(isCount(from) && isCount(to), "bytes: number out of range");
    const sign = to < from ? 1 : 0;
    const magnitude = sign === 1 ? from - to : to - from;
    const hasMore = magnitude >= 0x40;
    this.byte(((magnitude % 0x40) << 1) | sign | (hasMore ? 0x80 : 0));
    if (hasMore) this.count(Math.floor(magnitude / 0x40));
  }

  /** A length, then the bytes, copied. */
  span(data: Uint8Array): void {
    this.count(data.length);
    this.raw(data);
  }

  /** The bytes without a length, copied. The reader must know how many there are. */
  raw(data: Uint8Array): void {
    const { length } = data;
    this.reserve(length);
    const { bytes, at } = this;
    if (length > SHORT_BYTES) bytes.set(data, at);
    else for (let done = 0; done < length; done++) bytes[at + done] = data[done] as number;
    this.at = at + length;
  }

  /** ASCII text without a length. */
  ascii(text: string): void {
    this.reserve(text.length);
    for (let at = 0; at < text.length; at++) this.bytes[this.at++] = text.charCodeAt(at);
  }

  private grow(more: number): void {
    const used = this.at - this.start;
    const bytes = new Uint8Array(Math.max(this.capacityBytes, 2 * used + more));
    bytes.set(this.view());
    this.bytes = bytes;
    this.buffer = undefined;
    this.data = undefined;
    this.start = 0;
    this.at = used;
  }
}

/** The number of bytes that `ByteWriter.count` writes for `value`. */
export function countBytes(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  let bytes = 2;
  for (let rest = Math.floor(value / 0x4000); rest > 0; rest = Math.floor(rest / 0x80)) bytes += 1;
  return bytes;
}

/** Writes a 32-bit number at `at`, little endian. `target` must have space for four bytes. */
export function putU32At(target: Uint8Array, at: number, value: number): void {
  target[at] = value;
  target[at + 1] = value >>> 8;
  target[at + 2] = value >>> 16;
  target[at + 3] = value >>> 24;
}
