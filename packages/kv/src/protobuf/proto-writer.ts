/** Writes the encoding of protobuf: varints and byte strings. */

import { assert } from "../assert.ts";

/** Outputs share memory blocks of this size, because allocating costs more than writing. */
const BLOCK_BYTES = 1 << 13;

/** An output keeps its whole block in memory, so a larger block is at most this multiple of it. */
const WASTE_FACTOR_MAX = 4;

/** Up to this length, which covers most keys, bytes are copied without creating a view. */
const SHORT_BYTES = 48;

/** A buffer, and a view of all of it. */
interface Memory {
  readonly buffer: ArrayBuffer;
  readonly view: DataView;
}

/**
 * Writes from back to front, because a message comes after its length, which is only known once the
 * message has been written. So callers write the last field first, and a tag after its value.
 */
export class ProtoWriter {
  /** Kept, because asking `bytes` for it is slow. */
  private buffer: ArrayBuffer;
  private bytes: Uint8Array;
  private at: number;
  /** Everything from this offset on was taken. */
  private end: number;

  /** A caller that knows how much it will write can pass the first block. */
  constructor(block: ArrayBuffer = new ArrayBuffer(BLOCK_BYTES)) {
    this.buffer = block;
    this.bytes = new Uint8Array(block);
    this.at = block.byteLength;
    this.end = block.byteLength;
  }

  /** Length of the output that wasn't taken yet, in bytes. */
  get length(): number {
    return this.end - this.at;
  }

  /** Returns the output and starts a new one. The returned memory is never overwritten. */
  take(): Uint8Array {
    if (this.bytes.length > Math.max(BLOCK_BYTES, WASTE_FACTOR_MAX * this.length)) this.move(0);
    const taken = new Uint8Array(this.buffer, this.at, this.length);
    this.end = this.at;
    return taken;
  }

  /** The output that wasn't taken yet. Valid until the writer is used again. */
  view(): Uint8Array {
    return new Uint8Array(this.buffer, this.at, this.length);
  }

  /** Discards the output that wasn't taken yet. */
  reset(): void {
    this.at = this.end;
  }

  /** An integer of 64 bits, given as two of 32 bits. */
  varint(low: number, high: number): void {
    if (high === 0 && low >>> 7 === 0 && this.at > 0) this.bytes[--this.at] = low;
    else this.longVarint(low, high);
  }

  /** A tag and the integer of 32 bits that follows it, which is a value or a length. */
  head(tag: number, integer: number): void {
    if ((tag | integer) >>> 7 === 0 && this.at >= 2) {
      this.bytes[--this.at] = integer;
      this.bytes[--this.at] = tag;
    } else {
      this.varint(integer, 0);
      this.varint(tag, 0);
    }
  }

  /** The bytes without their length. */
  raw(data: Uint8Array): void {
    this.reserve(data.length);
    this.at -= data.length;
    this.bytes.set(data, this.at);
  }

  /** Like `raw`, for `length` bytes from `start` on. */
  rawAt({ buffer, view }: Memory, start: number, length: number): void {
    if (length > SHORT_BYTES) {
      this.raw(new Uint8Array(buffer, start, length));
      return;
    }
    this.reserve(length);
    this.at -= length;
    const { bytes, at } = this;
    for (let done = 0; done < length; done++) bytes[at + done] = view.getUint8(start + done);
  }

  private longVarint(low: number, high: number): void {
    const bits = high === 0 ? 32 - Math.clz32(low) : 64 - Math.clz32(high);
    const length = bits === 0 ? 1 : Math.ceil(bits / 7);
    this.reserve(length);
    this.at -= length;
    const last = this.at + length - 1;
    let restLow = low;
    let restHigh = high;
    for (let at = this.at; at < last; at += 1) {
      this.bytes[at] = restLow | 0x80;
      restLow = (restLow >>> 7) | (restHigh << 25);
      restHigh >>>= 7;
    }
    this.bytes[last] = restLow;
  }

  /** Makes space for `length` more bytes. */
  reserve(length: number): void {
    if (length <= this.at) return;
    assert(length > this.at, "ProtoWriter: the data isn't bytes");
    this.move(length);
  }

  /** Continues in a new block, with space for `length` more bytes. */
  private move(length: number): void {
    const used = this.view();
    const end = Math.max(BLOCK_BYTES, 2 * used.length + length);
    this.buffer = new ArrayBuffer(end);
    this.bytes = new Uint8Array(this.buffer);
    this.bytes.set(used, end - used.length);
    this.at = end - used.length;
    this.end = end;
  }
}
