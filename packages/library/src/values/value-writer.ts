/** Turns the parts of a value into bytes. Format: docs/internals/value-format.md. */

import { Numbering } from "./numbering.ts";
import { pooledBytes } from "./pooled-bytes.ts";
import type { Purpose } from "./value-errors.ts";
import * as format from "./value-format.ts";
import type { Content, Sink } from "./value-walker.ts";

/** Takes about a millisecond to encode. */
const CHUNK_BYTES = 64 << 10;
const BUFFER_BYTES = 80 << 10;
/** Up to this length, a loop copies faster than a view is made. */
const LOOPED_BYTES_MAX = 64;
/** NaN has many bit patterns, but equal values must have equal bytes. */
const NAN_BYTES = Uint8Array.of(0, 0, 0, 0, 0, 0, 0xf8, 0x7f);

/** Converts a number to its 8 bytes. */
const double = new DataView(new ArrayBuffer(8));
const doubleBytes = new Uint8Array(double.buffer);

/** Memory that the next writer uses, as allocating costs more than writing a small value. */
let spare: Uint8Array | undefined;

export class ValueWriter implements Sink {
  /** Bytes since the last `take`. */
  size = 1;
  #buffer: Uint8Array;
  #objects: Numbering<object> | undefined;
  #names: Numbering<string> | undefined;
  readonly #isTree: boolean;

  constructor({ isState, isTree = false }: Purpose) {
    this.#isTree = isTree;
    this.#buffer = spare ?? new Uint8Array(BUFFER_BYTES);
    spare = undefined;
    this.#buffer[0] = isState ? format.STATE_FORMAT_BYTE : format.FORMAT_BYTE;
  }

  get isFull(): boolean {
    return this.size >= CHUNK_BYTES;
  }

  leaf(value: unknown): void {
    if (typeof value === "string") this.#text(format.TEXT, value);
    else if (typeof value === "number") this.#number(value);
    else if (typeof value === "boolean") this.#tag(value ? format.TRUE : format.FALSE);
    else if (typeof value === "bigint") this.#text(format.BIGINT, String(value));
    else if (value === undefined) this.#tag(format.UNDEFINED);
    else if (value === null) this.#tag(format.NULL);
    else this.#count(format.BUILT_IN, format.BUILT_INS.indexOf(value));
  }

  /** Writes a name as a string the first time, then as a number. */
  name(name: string): void {
    this.#names ??= new Numbering();
    const number = this.#names.numberOf(name);
    if (number !== undefined) this.#count(format.WHOLE, number);
    else {
      this.#text(format.TEXT, name);
      if (this.#names.size < format.NAMES_MAX) this.#names.add(name);
    }
  }

  enter(object: object): boolean {
    const number = this.#objects?.numberOf(object);
    if (number !== undefined) this.#count(format.REFERENCE, number);
    return number === undefined;
  }

  head(tag: number, content: Content): void {
    if (tag === format.DATE) this.#double(tag, content as number);
    else if (tag === format.BYTES) this.#bytes(content as Uint8Array);
    else this.#count(tag, typeof content === "number" ? content : content.length);
  }

  leave(object: object): void {
    if (this.#isTree) return;
    this.#objects ??= new Numbering();
    this.#objects.add(object);
  }

  /** Returns a copy of what was written, and starts again. */
  take(): Uint8Array {
    const taken = this.#buffer.slice(0, this.size);
    this.size = 0;
    return taken;
  }

  /** Like `take`, but a short result is a view of memory that others share. */
  takePooled(): Uint8Array {
    const length = this.size;
    const taken = pooledBytes(length);
    const buffer = this.#buffer;
    if (length > LOOPED_BYTES_MAX) taken.set(buffer.subarray(0, length));
    else for (let at = 0; at < length; at++) taken[at] = buffer[at] as number;
    this.size = 0;
    return taken;
  }

  /** Nothing may be written afterwards. */
  release(): void {
    if (this.#buffer.length === BUFFER_BYTES) spare = this.#buffer;
  }

  #tag(tag: number): void {
    this.#reserve(1)[this.size++] = tag;
  }

  /**
   * Writes a tag and a count, with 7 bits per byte, low bits first. Returns the buffer, which has
   * space for `more` bytes after them.
   */
  #count(tag: number, count: number, more = 0): Uint8Array {
    const end = this.size + format.HEAD_BYTES + more;
    const buffer = end > this.#buffer.length ? this.#grow(2 * end) : this.#buffer;
    let at = this.size;
    let rest = count;
    buffer[at++] = tag;
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) buffer[at++] = rest | 0x80;
    buffer[at++] = rest;
    this.size = at;
    return buffer;
  }

  #number(value: number): void {
    const isCount = value > 0 ? Number.isSafeInteger(value) : Object.is(value, 0);
    if (isCount) this.#count(format.WHOLE, value);
    else this.#double(format.DOUBLE, value);
  }

  #double(tag: number, value: number): void {
    this.#tag(tag);
    double.setFloat64(0, value, true);
    const bytes = Number.isNaN(value) ? NAN_BYTES : doubleBytes;
    const buffer = this.#reserve(8);
    for (let nth = 0; nth < 8; nth++) buffer[this.size++] = bytes[nth] as number;
  }

  /** Writes one byte per UTF-16 unit, or two if one of them doesn't fit. */
  #text(tag: number, text: string): void {
    const start = this.size;
    const { length } = text;
    const buffer = this.#count(tag, length, length);
    const at = this.size;
    let bits = 0;
    for (let nth = 0; nth < length; nth++) {
      const unit = text.charCodeAt(nth);
      bits |= unit;
      buffer[at + nth] = unit;
    }
    this.size = bits <= 0xff ? at + length : start;
    if (bits > 0xff) this.#wideText(text);
  }

  #bytes(bytes: Uint8Array): void {
    this.#count(format.BYTES, bytes.length, bytes.length).set(bytes, this.size);
    this.size += bytes.length;
  }

  #wideText(text: string): void {
    const buffer = this.#count(format.WIDE_TEXT, 2 * text.length, 2 * text.length);
    for (let nth = 0; nth < text.length; nth++) {
      const unit = text.charCodeAt(nth);
      buffer[this.size++] = unit;
      buffer[this.size++] = unit >>> 8;
    }
  }

  #reserve(length: number): Uint8Array {
    if (this.size + length > this.#buffer.length) this.#grow(2 * (this.size + length));
    return this.#buffer;
  }

  #grow(length: number): Uint8Array {
    const larger = new Uint8Array(length);
    larger.set(this.#buffer.subarray(0, this.size));
    this.#buffer = larger;
    return larger;
  }
}
