/**
 * The versions of all keys, in rows of typed arrays: a million objects would stop the process for
 * up to a second whenever their garbage is collected.
 */

import { assert } from "../assert.ts";
import type { KeyValue } from "../response.ts";
import type { Address, Addresses } from "./addresses.ts";
import type { Int32List } from "./int32-list.ts";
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

/** The same rows as numbers of each type. */
class Page {
  readonly doubles: Float64Array;
  readonly leases: BigInt64Array;
  readonly words: Int32Array;

  constructor() {
    const buffer = new ArrayBuffer(PAGE_SIZE * ROW_BYTES);
    this.doubles = new Float64Array(buffer);
    this.leases = new BigInt64Array(buffer);
    this.words = new Int32Array(buffer);
  }
}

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
  readonly #pages: Page[] = [];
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
    const page = this.#pages[version >>> PAGE_BITS] as Page;
    const row = version & PAGE_MASK;
    page.doubles[row * DOUBLES + MOD_REVISION] = fields.modRevision;
    page.doubles[row * DOUBLES + CREATE_REVISION] = fields.createRevision;
    page.leases[row * DOUBLES + LEASE] = fields.lease;
    page.doubles[row * DOUBLES + COUNT] = fields.version;
    page.words[row * WORDS + OLDER] = older;
    this.#setPosition(version, this.#addItem(version, keyNumber, key, value, address));
    return version;
  }

  remove(version: number): void {
    this.#removeItem(this.#positionOf(version));
    this.#setPosition(version, NOWHERE);
    this.#setOlder(version, this.#unused);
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
    return this.#pageOf(version).leases[at] as bigint;
  }

  older(version: number): number {
    return this.#word(version, OLDER);
  }

  /** The version before was removed. */
  forgetOlder(version: number): void {
    this.#setOlder(version, NONE);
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
    return this.#slabs.placeOf(this.#keyPositionOf(version), this.valueLength(version));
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

  /** Less than 0 if the key of this version comes before `key`, more than 0 if after it. */
  compareKey(version: number, key: Uint8Array): number {
    return this.#slabs.compareKey(this.#keyPositionOf(version), key);
  }

  isKey(version: number, key: Uint8Array): boolean {
    return this.#slabs.isKey(this.#keyPositionOf(version), key);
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

  /** The position of an item that has the key of this version. */
  #keyPositionOf(version: number): number {
    const position = this.#positionOf(version);
    if (this.#slabs.hasKey(position)) return position;
    return this.#positionOf(this.#newest.get(this.#slabs.keyNumberOf(position)));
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

  #pageOf(version: number): Page {
    return this.#pages[version >>> PAGE_BITS] as Page;
  }

  #double(version: number, column: number): number {
    return this.#pageOf(version).doubles[(version & PAGE_MASK) * DOUBLES + column] as number;
  }

  #word(version: number, column: number): number {
    return this.#pageOf(version).words[(version & PAGE_MASK) * WORDS + column] as number;
  }

  #setOlder(version: number, older: number): void {
    this.#pageOf(version).words[(version & PAGE_MASK) * WORDS + OLDER] = older;
  }

  #setPosition(version: number, position: number): void {
    this.#pageOf(version).words[(version & PAGE_MASK) * WORDS + POSITION] = position;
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
    if (this.#size === this.#pages.length * PAGE_SIZE) this.#pages.push(new Page());
    return this.#size++;
  }
}
