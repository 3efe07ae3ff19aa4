/**
 * Reads the rows of a block, which `ROWS` in pack-block.ts has written. A start reads a row for
 * each version, so this reader allocates nothing for a row until it is asked for the version.
 */

import { joinHalves, LENGTH_DELIMITED, NO_BYTES } from "../protobuf/proto-reader.ts";
import type { KeyValue } from "../response.ts";

export interface ValuePlace {
  /** The position of the value in its pack; 0 if the row has it. */
  readonly valueAt: number;
  /** It may be signed. */
  readonly valueCrc: number;
}

export type PackedVersion = KeyValue & ValuePlace;

/** The numbers of the fields. The length of the row takes the place of number 0. */
const ROW = 0;
const KEY = 1;
const CREATE_REVISION = 2;
const MOD_REVISION = 3;
const VERSION = 4;
const VALUE = 5;
const LEASE = 6;
const VALUE_BYTES = 7;
const VALUE_CRC = 8;
const ROW_TAG = (1 << 3) | LENGTH_DELIMITED;

export class RowReader {
  readonly #bytes: Uint8Array;
  readonly #buffer: ArrayBufferLike;
  readonly #offset: number;
  /** By field: the halves of its integer. A byte string has its length and its position there. */
  readonly #low = new Int32Array(VALUE_CRC + 1);
  readonly #high = new Int32Array(VALUE_CRC + 1);
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#buffer = bytes.buffer;
    this.#offset = bytes.byteOffset;
  }

  get hasMore(): boolean {
    return this.#at < this.#bytes.length;
  }

  /** 0 if the row has its value. */
  get valueBytes(): number {
    return this.#low[VALUE_BYTES] as number;
  }

  /** Goes to the next row. Returns false if that is invalid. */
  next(): boolean {
    const bytes = this.#bytes;
    if (bytes[this.#at] !== ROW_TAG) return false;
    const end = this.#readField(ROW) + this.#at;
    if (end > bytes.length) return false;
    for (let field = KEY; field <= VALUE_CRC; field++) {
      const wire = field === KEY || field === VALUE ? LENGTH_DELIMITED : 0;
      this.#low[field] = this.#high[field] = 0;
      if (this.#at >= end || bytes[this.#at] !== ((field << 3) | wire)) continue;
      const length = this.#readField(field);
      if (wire !== LENGTH_DELIMITED) continue;
      this.#high[field] = this.#at;
      this.#at += length;
    }
    return this.#at === end;
  }

  /** Its bytes are views. Without `value`, it has the one in the row. */
  version(value: Uint8Array | undefined, valueAt: number): PackedVersion {
    const low = this.#low[LEASE] as number;
    const high = this.#high[LEASE] as number;
    return {
      key: this.#span(KEY),
      createRevision: this.#number(CREATE_REVISION),
      modRevision: this.#number(MOD_REVISION),
      version: this.#number(VERSION),
      value: value ?? this.#span(VALUE),
      lease: (low | high) === 0 ? 0n : (BigInt(high) << 32n) + BigInt(low >>> 0),
      valueAt,
      valueCrc: this.#low[VALUE_CRC] as number,
    };
  }

  /** Passes a tag, and reads the varint after it. Returns its low 31 bits. */
  #readField(field: number): number {
    const bytes = this.#bytes;
    let at = this.#at + 1;
    let low = 0;
    let high = 0;
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      byte = bytes[at++] ?? 0;
      const bits = byte & 0x7f;
      if (shift < 32) low |= bits << shift;
      if (shift >= 28) high |= shift === 28 ? bits >>> 4 : bits << (shift - 32);
    }
    this.#at = at;
    this.#low[field] = low;
    this.#high[field] = high;
    return low & 0x7fffffff;
  }

  #number(field: number): number {
    return joinHalves(this.#high[field] as number, this.#low[field] as number);
  }

  #span(field: number): Uint8Array {
    const length = this.#low[field] as number;
    const at = this.#offset + (this.#high[field] as number);
    return length === 0 ? NO_BYTES : new Uint8Array(this.#buffer, at, length);
  }
}
