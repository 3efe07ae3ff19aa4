/**
 * The versions of all keys, in rows of typed arrays: a million objects would stop the process for
 * up to a second whenever their garbage is collected.
 */

import { assert } from "../assert.ts";
import { keyText } from "../key-text.ts";
import type { KeyValue } from "../response.ts";
import type { Address, Addresses } from "./addresses.ts";
import { Int32List } from "./int32-list.ts";
import { type Place, Slabs } from "./slabs.ts";

/** Stands for "no version" and "no key". */
export const NONE = -1;

const PAGE_BITS = 12;
const PAGE_SIZE = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_SIZE - 1;
/** The position of a version that was removed. No item is there, because items are longer. */
const NOWHERE = 0xffff_ffff;
const NO_BYTES = new Uint8Array(0);

/** Bytes per row. All of it is in one place, because a read takes as long as its cache misses. */
const ROW_BYTES = 40;
/** Columns of 8 bytes. */
const DOUBLES = ROW_BYTES / 8;
const MOD_REVISION = 0;
const CREATE_REVISION = 1;
const LEASE = 2;
/** 0 if this is a deletion. */
const COUNT = 3;
/** Columns of 4 bytes. */
const WORDS = ROW_BYTES / 4;
/** The version before, or the next unused row. */
const OLDER = 8;
const POSITION = 9;

/** The numbers of a version, see `KeyValue`. A deletion has only `modRevision`. */
export interface VersionFields {
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

/** Each version has a number, which is used again once the version is removed. */
export class Versions {
  /** Of the values that have left memory. */
  readonly addresses: Addresses;
  readonly #newest: Int32List;
  readonly #slabs: Slabs;
  /** The position of the newest version of each key number, so that a search reads no rows. */
  readonly #keyPositions = new Int32List();
  /** The same pages of rows as numbers of each type. */
  readonly #doubles: Float64Array[] = [];
  readonly #leases: BigInt64Array[] = [];
  readonly #words: Int32Array[] = [];
  #size = 0;
  #unused: number = NONE;

  /** `newest` has the newest version of each key number. */
  constructor(newest: Int32List, addresses: Addresses, slabBytes?: number) {
    this.#newest = newest;
    this.addresses = addresses;
    this.#slabs = new Slabs(slabBytes);
  }

  /** Bytes that keys and values take up in memory or on disk, and those that are needed. */
  get heldBytes(): number {
    return this.#slabs.heldBytes + this.addresses.bytes;
  }

  /** The empty slabs that are kept for the next writes. */
  get spares(): Pick<Slabs, "hasSpares" | "freeSpares"> {
    return this.#slabs;
  }

  get liveBytes(): number {
    return this.#slabs.liveBytes + this.addresses.bytes;
  }

  /**
   * Adds a version of a key. `older` is the one before, or {@link NONE}. With `address`, the value
   * stays on disk.
   */
  add(
    keyNumber: number,
    older: number,
    fields: VersionFields,
    key: Uint8Array,
    value: Uint8Array,
    address?: Address,
  ): number {
    const version = this.#takeRow();
    const position = this.#addItem(version, keyNumber, key, value, address);
    const page = version >>> PAGE_BITS;
    const row = version & PAGE_MASK;
    const doubles = this.#doubles[page] as Float64Array;
    const words = this.#words[page] as Int32Array;
    doubles[row * DOUBLES + MOD_REVISION] = fields.modRevision;
    doubles[row * DOUBLES + CREATE_REVISION] = fields.createRevision;
    doubles[row * DOUBLES + COUNT] = fields.version;
    (this.#leases[page] as BigInt64Array)[row * DOUBLES + LEASE] = fields.lease;
    words[row * WORDS + OLDER] = older;
    words[row * WORDS + POSITION] = position;
    if (keyNumber === this.#keyPositions.length) this.#keyPositions.push(position);
    else this.#keyPositions.set(keyNumber, position);
    return version;
  }

  remove(version: number): void {
    this.#removeItem(this.#positionOf(version));
    this.#setWord(version, POSITION, NOWHERE);
    this.#setWord(version, OLDER, this.#unused);
    this.#unused = version;
  }

  /**
   * The value leaves memory, or has moved to another pack. An overwritten version then also gives
   * up its copy of the key: the newest version has one, and is always the last to be removed.
   */
  moveToDisk(version: number, address: Address): void {
    const isNewest = this.#newest.get(this.keyNumber(version)) === version;
    const key = isNewest ? this.key(version) : NO_BYTES;
    this.#replaceItem(version, key, NO_BYTES, address);
  }

  moveToMemory(version: number, value: Uint8Array): void {
    this.#replaceItem(version, this.key(version), value);
  }

  isOnDisk(version: number): boolean {
    return this.addresses.bytes > 0 && this.#slabs.lengthOnDiskOf(this.#positionOf(version)) > 0;
  }

  /** Only for a value that is on disk. */
  address(version: number): Address {
    const position = this.#positionOf(version);
    const length = this.#slabs.lengthOnDiskOf(position);
    assert(length > 0, "versions: this value has no address");
    return this.addresses.decode(this.#slabs.addressOf(position), length);
  }

  /** The checksum in the address, as a signed number. Only for a value that is on disk. */
  checksumOnDisk(version: number): number {
    return this.#slabs.addressOf(this.#positionOf(version)).crc;
  }

  /** The newest version, from `version` on, that is not after `revision`, or {@link NONE}. */
  asOf(version: number, revision: number): number {
    let at = version;
    while (at !== NONE && this.modRevision(at) > revision) at = this.older(at);
    return at;
  }

  modRevision(version: number): number {
    return this.#double(version, MOD_REVISION);
  }

  createRevision(version: number): number {
    return this.#double(version, CREATE_REVISION);
  }

  /** The number of puts since the key was created. 0 if this version is a deletion. */
  count(version: number): number {
    return this.#double(version, COUNT);
  }

  lease(version: number): bigint {
    const at = (version & PAGE_MASK) * DOUBLES + LEASE;
    return (this.#leases[version >>> PAGE_BITS] as BigInt64Array)[at] as bigint;
  }

  older(version: number): number {
    return this.#word(version, OLDER);
  }

  /** The version before was removed. */
  forgetOlder(version: number): void {
    this.#setWord(version, OLDER, NONE);
  }

  keyNumber(version: number): number {
    return this.#slabs.keyNumberOf(this.#positionOf(version));
  }

  /** The bytes of the key. They are a view, and valid until the store changes. */
  key(version: number): Uint8Array {
    return this.#slabs.keyOf(this.#keyPositionOf(version));
  }

  /** The bytes of a value in memory. They are a view, and valid until the store changes. */
  value(version: number): Uint8Array {
    assert(!this.isOnDisk(version), "versions: this value is on disk");
    return this.#slabs.valueOf(this.#positionOf(version));
  }

  place(version: number): Place {
    const place = this.#slabs.placeOf(this.#positionOf(version));
    if (place.keyLength > 0) return place;
    return this.#slabs.placeOf(this.#keyPositionOf(version), place.valueLength);
  }

  valueLength(version: number): number {
    return this.#slabs.valueLengthOf(this.#positionOf(version));
  }

  /** All of it. The bytes are views, and valid until the store changes. */
  view(version: number, value: Uint8Array = this.value(version)): KeyValue {
    return {
      key: this.key(version),
      createRevision: this.createRevision(version),
      modRevision: this.modRevision(version),
      version: this.count(version),
      value,
      lease: this.lease(version),
    };
  }

  compareKey(keyNumber: number, key: Uint8Array): number {
    return this.#slabs.compareKey(this.#keyPositions.get(keyNumber), key);
  }

  isKey(keyNumber: number, key: Uint8Array): boolean {
    return this.#slabs.isKey(this.#keyPositions.get(keyNumber), key);
  }

  keyText(keyNumber: number): string {
    return keyText(this.#slabs.keyOf(this.#keyPositions.get(keyNumber)));
  }

  existsAt(keyNumber: number, revision: number): boolean {
    const version = this.asOf(this.#newest.get(keyNumber), revision);
    return version !== NONE && this.count(version) > 0;
  }

  /**
   * Moves what is needed of one sparse slab elsewhere, so that its space can be used again. Returns
   * whether there was one.
   */
  freeSlab(): boolean {
    const slabs = this.#slabs;
    return slabs.visitSparse((position, version) => {
      if (this.#word(version, POSITION) >>> 0 !== position) return;
      const moved = slabs.copy(position);
      this.#setPosition(version, moved);
      slabs.remove(position);
    });
  }

  /** The position of an item that has the key of this version. Only an address can lack it. */
  #keyPositionOf(version: number): number {
    const position = this.#positionOf(version);
    if (this.addresses.bytes === 0 || this.#slabs.hasKey(position)) return position;
    return this.#keyPositions.get(this.#slabs.keyNumberOf(position));
  }

  /** With `address`, `value` is ignored. */
  #addItem(
    version: number,
    keyNumber: number,
    key: Uint8Array,
    value: Uint8Array,
    address: Address | undefined,
  ): number {
    if (address === undefined) return this.#slabs.add(version, keyNumber, key, value);
    const stored = this.addresses.add(address);
    return this.#slabs.addAddress(version, keyNumber, key, address.length, stored);
  }

  #replaceItem(version: number, key: Uint8Array, value: Uint8Array, address?: Address): void {
    const position = this.#positionOf(version);
    const keyNumber = this.#slabs.keyNumberOf(position);
    this.#setPosition(version, this.#addItem(version, keyNumber, key, value, address));
    this.#removeItem(position);
  }

  #removeItem(position: number): void {
    const slabs = this.#slabs;
    const length = this.addresses.bytes > 0 ? slabs.lengthOnDiskOf(position) : 0;
    if (length > 0) this.addresses.remove(slabs.addressOf(position), length);
    slabs.remove(position);
  }

  #double(version: number, column: number): number {
    const page = this.#doubles[version >>> PAGE_BITS] as Float64Array;
    // Without `trunc`, V8 would box this integer, and then every field that it is stored in.
    return Math.trunc(page[(version & PAGE_MASK) * DOUBLES + column] as number);
  }

  #word(version: number, column: number): number {
    const page = this.#words[version >>> PAGE_BITS] as Int32Array;
    return page[(version & PAGE_MASK) * WORDS + column] as number;
  }

  #setWord(version: number, column: number, word: number): void {
    const page = this.#words[version >>> PAGE_BITS] as Int32Array;
    page[(version & PAGE_MASK) * WORDS + column] = word;
  }

  /** The item of this version has moved. */
  #setPosition(version: number, position: number): void {
    const keyNumber = this.#slabs.keyNumberOf(position);
    if (this.#newest.get(keyNumber) === version) this.#keyPositions.set(keyNumber, position);
    this.#setWord(version, POSITION, position);
  }

  #positionOf(version: number): number {
    const position = this.#word(version, POSITION) >>> 0;
    assert(position !== NOWHERE, "versions: this one was removed");
    return position;
  }

  #takeRow(): number {
    const version = this.#unused;
    if (version !== NONE) {
      this.#unused = this.older(version);
      return version;
    }
    if (this.#size === this.#words.length * PAGE_SIZE) {
      const page = new ArrayBuffer(PAGE_SIZE * ROW_BYTES);
      this.#doubles.push(new Float64Array(page));
      this.#leases.push(new BigInt64Array(page));
      this.#words.push(new Int32Array(page));
    }
    return this.#size++;
  }
}
