/** Reads integers and byte strings: the counterpart of `byte-writer.ts`. */

import { EMPTY } from "@holdfast/raft";
import { COUNT_BYTES_MAX } from "./byte-writer.ts";

const OUT_OF_RANGE = "Number out of range";
const TOO_SHORT = "Data ends too early";
const TOO_LONG = "Number is not in its shortest form";
const SCALE_END = 0x80 ** COUNT_BYTES_MAX;

/**
 * Reads what a `ByteWriter` wrote. Never throws: after the first error, everything reads as 0 or
 * empty. So one check of `isDone` at the end replaces a check per field. Each number has exactly
 * one valid encoding, so equal content means equal bytes.
 */
export class ByteReader {
  /** The first error, as constant text; empty if there was none. */
  fault = "";
  offset: number;
  readonly end: number;
  private readonly bytes: Uint8Array;
  /** The memory of `bytes`, once it was needed. Asking `bytes` for it is slow. */
  private buffer: ArrayBufferLike | undefined;

  /** Reads `bytes` from `offset` to `end`. */
  constructor(bytes: Uint8Array, offset = 0, end: number = bytes.length) {
    this.bytes = bytes;
    this.offset = offset;
    this.end = Math.max(offset, Math.min(end, bytes.length));
  }

  /** True if there was no error so far. */
  get ok(): boolean {
    return this.fault === "";
  }

  /** True if there was no error and everything has been read. */
  get isDone(): boolean {
    return this.fault === "" && this.offset === this.end;
  }

  /** Records an error, unless there was one before. Everything reads as 0 afterwards. */
  fail(fault: string): 0 {
    if (this.fault === "") this.fault = fault;
    this.offset = this.end;
    return 0;
  }

  byte(): number {
    if (this.offset >= this.end) return this.fail(TOO_SHORT);
    // The offset is within the bytes, so `as number` is safe.
    return this.bytes[this.offset++] as number;
  }

  /** A byte of flags. Only those in `known` may be set. */
  flags(known: number): number {
    const value = this.byte();
    return (value & ~known) === 0 ? value : this.fail("Unknown flag");
  }

  /** Little endian. */
  u16(): number {
    return this.byte() | (this.byte() << 8);
  }

  /** Little endian. */
  u32(): number {
    return (this.u16() | (this.u16() << 16)) >>> 0;
  }

  count(): number {
    const { bytes, end } = this;
    let value = 0;
    for (let at = this.offset, scale = 1; scale < SCALE_END; scale *= 0x80) {
      if (at >= end) return this.fail(TOO_SHORT);
      const next = bytes[at++] as number;
      value += (next & 0x7f) * scale;
      if (next >= 0x80) continue;
      if (next === 0 && scale > 1) return this.fail(TOO_LONG);
      if (value > Number.MAX_SAFE_INTEGER) break;
      this.offset = at;
      return value;
    }
    return this.fail(OUT_OF_RANGE);
  }

  /**
   * A count of items that take at least `itemBytesMin` each. Fails if the remaining bytes are
   * too few.
   */
  countOf(itemBytesMin: number): number {
    const value = this.count();
    if (value <= (this.end - this.offset) / itemBytesMin) return value;
    return this.fail("Count exceeds the remaining bytes");
  }

  /**
   * The next number of an ascending sequence, written as its difference from `before`, which is
   * never 0.
   */
  countAbove(before: number): number {
    const distance = this.count();
    return distance === 0 ? this.fail("Number must not be 0") : this.checked(before + distance);
  }

  /** A number written as its difference from `from`. */
  difference(from: number): number {
    const first = this.byte();
    if (first === 0) return from;
    const low = (first & 0x7f) >>> 1;
    const magnitude = first < 0x80 ? low : this.magnitude(low);
    if ((first & 1) === 0) return this.checked(from + magnitude);
    return magnitude === 0 ? this.fail(TOO_LONG) : this.checked(from - magnitude);
  }

  /** A count, then that many items, each of which `read` reads. */
  list<T>(read: () => T): readonly T[] {
    const items: T[] = [];
    for (let left = this.count(); left > 0 && this.ok; left -= 1) items.push(read());
    return items;
  }

  /** A length, then that many bytes, as a view. */
  span(): Uint8Array {
    return this.raw(this.count());
  }

  /** The next `length` bytes, as a view. */
  raw(length: number): Uint8Array {
    const { bytes, offset } = this;
    if (length === 0 || !this.skip(length)) return EMPTY;
    this.buffer ??= bytes.buffer;
    return new Uint8Array(this.buffer, bytes.byteOffset + offset, length);
  }

  /** The next `length` bytes, as ASCII text. */
  ascii(length: number): string {
    const { bytes, offset } = this;
    if (!this.skip(length)) return "";
    let text = "";
    for (let at = offset; at < this.offset; at++) text += String.fromCharCode(bytes[at] as number);
    return text;
  }

  private skip(length: number): boolean {
    const fits = length <= this.end - this.offset;
    if (fits) this.offset += length;
    else this.fail("Length exceeds the remaining bytes");
    return fits;
  }

  private magnitude(low: number): number {
    const high = this.count();
    return high === 0 ? this.fail(TOO_LONG) : low + high * 0x40;
  }

  /** The value is a sum or a difference of counts, so it is an integer. */
  private checked(value: number): number {
    return value >= 0 && value <= Number.MAX_SAFE_INTEGER ? value : this.fail(OUT_OF_RANGE);
  }
}

/**
 * The 32-bit number at `at`, little endian. All four bytes must be within `bytes`, so `as number`
 * is safe.
 */
export function u32At(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
  return (low | ((bytes[at + 2] as number) << 16) | ((bytes[at + 3] as number) << 24)) >>> 0;
}
