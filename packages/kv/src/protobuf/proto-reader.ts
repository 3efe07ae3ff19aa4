/** Reads the encoding of protobuf: varints, lengths and tags. */

/** How a value is delimited. The last three bits of a tag. */
export const VARINT = 0;
export const LENGTH_DELIMITED = 2;
const FIXED_64 = 1;
const GROUP_START = 3;
const GROUP_END = 4;
const FIXED_32 = 5;

/**
 * Maximum depth of messages and groups inside each other. A transaction inside another one is two
 * levels deeper. Without a limit, a small request could overflow the stack.
 */
export const DEPTH_MAX = 100;

export const NO_BYTES: Uint8Array = new Uint8Array(0);

/**
 * Never throws: after the first error, `isOk` is false, nothing is left to read and everything
 * reads as 0 or empty. So one check at the end replaces a check per field.
 */
export class ProtoReader {
  isOk = true;
  /** Some of the bytes are not part of the result. */
  hasSkipped = false;
  /**
   * The last varint, as two 32-bit integers. Most are small, and a bigint for each would cost more
   * than the rest of the decoding.
   */
  low = 0;
  high = 0;
  private bytes: Uint8Array;
  /** The memory of `bytes`, once it was needed. Asking `bytes` for it is slow. */
  private buffer: ArrayBufferLike | undefined;
  private at: number;
  private end: number;
  private depth = 0;

  constructor(bytes: Uint8Array, from: number) {
    this.bytes = bytes;
    this.at = from;
    this.end = bytes.length;
  }

  get hasMore(): boolean {
    return this.at < this.end;
  }

  fail(): void {
    this.isOk = false;
    this.low = 0;
    this.high = 0;
    this.bytes = NO_BYTES;
    this.at = 0;
    this.end = 0;
  }

  /** Sets `low` and `high`. Bits beyond the 64th are dropped, as other implementations do. */
  varint(): void {
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70 && this.at < this.end; shift += 7) {
      const byte = this.bytes[this.at++] as number;
      const bits = byte & 0x7f;
      if (shift < 32) low |= bits << shift;
      if (shift === 28) high = bits >>> 4;
      if (shift > 28) high |= bits << (shift - 32);
      if (byte < 0x80) {
        this.low = low;
        this.high = high;
        return;
      }
    }
    this.fail();
  }

  /** The number of a field and how its value is delimited. 0 after an error. */
  tag(): number {
    this.varint();
    if (this.high === 0 && this.low >>> 3 > 0) return this.low >>> 0;
    this.fail();
    return 0;
  }

  /** A length, then that many bytes, as a view. */
  span(): Uint8Array {
    const length = this.length();
    if (length === 0) return NO_BYTES;
    const { bytes, at } = this;
    this.at = at + length;
    this.buffer ??= bytes.buffer;
    return new Uint8Array(this.buffer, bytes.byteOffset + at, length);
  }

  /** Reads a length and hides what follows after that many bytes. `leave` needs the result. */
  enter(): number {
    const end = this.end;
    const length = this.length();
    this.end = this.at + length;
    if (++this.depth > DEPTH_MAX) this.fail();
    return end;
  }

  leave(end: number): void {
    this.depth -= 1;
    if (this.isOk) this.end = end;
  }

  /** Skips the value that follows `tag`. */
  skip(tag: number): void {
    this.hasSkipped = true;
    const wire = tag & 7;
    if (wire === VARINT) this.varint();
    else if (wire === FIXED_64) this.advance(8);
    else if (wire === LENGTH_DELIMITED) this.advance(this.length());
    else if (wire === GROUP_START) this.skipGroup(tag - GROUP_START + GROUP_END);
    else if (wire === FIXED_32) this.advance(4);
    else this.fail();
  }

  private skipGroup(endTag: number): void {
    if (++this.depth > DEPTH_MAX) this.fail();
    for (let tag = this.tag(); this.isOk && tag !== endTag; tag = this.tag()) this.skip(tag);
    this.depth -= 1;
  }

  private advance(length: number): void {
    if (length > this.end - this.at) this.fail();
    else this.at += length;
  }

  /** A length that the remaining bytes have. */
  private length(): number {
    // Most lengths have one byte, and need no arithmetic with 64 bits.
    const first = this.bytes[this.at] ?? 0;
    if (first < 0x80 && first < this.end - this.at) {
      this.at++;
      return first;
    }
    this.varint();
    const length = this.low >>> 0;
    if (this.high === 0 && length <= this.end - this.at) return length;
    this.fail();
    return 0;
  }
}

/**
 * The integer with these two halves of 32 bits. V8 boxes the result of the multiplication even if
 * it is small, and discards its optimized code for each class that first stores such a number.
 */
export function joinHalves(high: number, low: number): number {
  return high === 0 ? low >>> 0 : high * 2 ** 32 + (low >>> 0);
}
