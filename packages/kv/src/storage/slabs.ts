/**
 * The bytes of keys and values. They are in large buffers outside of the V8 heap, because the
 * number of objects on the heap decides how long garbage collection stops the process.
 */

import { assert } from "../assert.ts";

/**
 * Each item starts with the number of its version and of its key, and the lengths of both parts.
 */
const HEADER_BYTES = 16;
/** The sign of a value's length says that the item has the value's address in its place. */
const ON_DISK = 1 << 31;
const LENGTH_MASK = ~ON_DISK;
const ADDRESS_BYTES = 12;
/** Items start at multiples of this, so that a position fits into 32 bits. */
const UNIT_BYTES = 8;
/**
 * Default size of a slab. With it a store can hold 32 GiB, and at least 8 GiB if it consists of
 * large items.
 */
const SLAB_BYTES = 1 << 20;
const POSITIONS_MAX = 2 ** 32;
/** Empty slabs that are kept: each new buffer brings the next full garbage collection closer. */
const SPARE_SLABS_MAX = 4;

/** The two kinds of slabs. */
const VALUES = 0;
const ADDRESSES = 1;
const NO_SLAB = -1;

/** The three words that an item has in place of a value on disk. */
export interface StoredAddress {
  /** The number that `Addresses` has given to the pack. */
  readonly pack: number;
  readonly at: number;
  /** Signed, like the other words. */
  readonly crc: number;
}

interface Slab {
  readonly buffer: ArrayBuffer;
  readonly bytes: Uint8Array;
  /** Signed, because V8 allocates a number above 2^31 whenever it is passed on. */
  readonly words: Int32Array;
  readonly view: DataView;
  /** Bytes from the start that have been written. */
  used: number;
  /** Bytes of the items that are still needed. */
  live: number;
}

/** Where a key is. A value that is in memory follows it. Valid until the store changes. */
export interface Place {
  readonly buffer: ArrayBuffer;
  readonly view: DataView;
  readonly start: number;
  readonly keyLength: number;
  readonly valueLength: number;
}

export class Slabs {
  readonly #slabBytes: number;
  /** Positions per slab, and the bits that number them. */
  readonly #unitBits: number;
  readonly #unitMask: number;
  /** By number. Undefined if there is no slab with this number at present. */
  readonly #slabs: (Slab | undefined)[] = [];
  readonly #freeNumbers: number[] = [];
  readonly #spare: Slab[] = [];
  /** Slabs that were sparse at some time. They may be gone by now. */
  readonly #sparse: number[] = [];
  /**
   * The numbers of the slabs that new items go to. Addresses outlive the values that are written at
   * the same time, so in a common slab they would be copied each time that it is freed.
   */
  readonly #open: [values: number, addresses: number] = [NO_SLAB, NO_SLAB];
  /** Bytes of all slabs in use, and of the items in them that are needed. */
  heldBytes = 0;
  liveBytes = 0;

  /** `slabBytes` must be a power of 2. Only tests set it. */
  constructor(slabBytes: number = SLAB_BYTES) {
    this.#slabBytes = slabBytes;
    this.#unitBits = Math.log2(slabBytes / UNIT_BYTES);
    this.#unitMask = slabBytes / UNIT_BYTES - 1;
    this.#open[VALUES] = this.#addSlab(slabBytes);
  }

  /** Copies the bytes, and returns their position. */
  add(version: number, keyNumber: number, key: Uint8Array, value: Uint8Array): number {
    const position = this.#begin(version, keyNumber, key, value.length);
    this.#slabAt(position).bytes.set(value, this.#offsetOf(position) + HEADER_BYTES + key.length);
    return position;
  }

  /** Like `add`, for a value of this length that is on disk. */
  addAddress(
    version: number,
    keyNumber: number,
    key: Uint8Array,
    length: number,
    { pack, at, crc }: StoredAddress,
  ): number {
    const position = this.#begin(version, keyNumber, key, length | ON_DISK);
    const { words } = this.#slabAt(position);
    const first = (this.#offsetOf(position) >>> 2) + addressWordOf(key.length);
    words[first] = pack;
    words[first + 1] = at;
    words[first + 2] = crc;
    return position;
  }

  /** Adds an item again, and returns the position of the copy. */
  copy(position: number): number {
    const { buffer, words } = this.#slabAt(position);
    const offset = this.#offsetOf(position);
    const keyBytes = words[(offset >>> 2) + 2] as number;
    const lengthWord = words[(offset >>> 2) + 3] as number;
    const copy = this.#allocate(keyBytes, lengthWord);
    const item = new Uint8Array(buffer, offset, sizeOf(keyBytes, lengthWord));
    this.#slabAt(copy).bytes.set(item, this.#offsetOf(copy));
    return copy;
  }

  /** The item is no longer needed. */
  remove(position: number): void {
    const number = position >>> this.#unitBits;
    const slab = this.#slabAt(position);
    const word = this.#offsetOf(position) >>> 2;
    const size = sizeOf(slab.words[word + 2] as number, slab.words[word + 3] as number);
    const wasSparse = isSparse(slab);
    slab.live -= size;
    this.liveBytes -= size;
    assert(slab.live >= 0, "slabs: an item is removed twice");
    if (this.#isOpen(number)) return;
    if (slab.live === 0) this.#dropSlab(number, slab);
    else if (!wasSparse && isSparse(slab)) this.#sparse.push(number);
  }

  /**
   * Takes a slab of which too little is still needed, and calls `visit` with the position of each
   * of its items and the version that it was written for. Once the needed ones have been copied
   * and removed here, the slab is free. Returns false if there is no such slab.
   */
  visitSparse(visit: (position: number, version: number) => void): boolean {
    for (let number = this.#sparse.pop(); number !== undefined; number = this.#sparse.pop()) {
      const slab = this.#slabs[number];
      if (slab === undefined || this.#isOpen(number) || !isSparse(slab)) continue;
      const { words, used } = slab;
      for (let offset = 0; offset < used; ) {
        const word = offset >>> 2;
        const size = sizeOf(words[word + 2] as number, words[word + 3] as number);
        visit(number * (this.#unitMask + 1) + offset / UNIT_BYTES, words[word] as number);
        offset += size;
      }
      return true;
    }
    return false;
  }

  get hasSpares(): boolean {
    return this.#spare.length > 0;
  }

  freeSpares(): void {
    this.#spare.length = 0;
  }

  keyNumberOf(position: number): number {
    return this.#slabAt(position).words[(this.#offsetOf(position) >>> 2) + 1] as number;
  }

  hasKey(position: number): boolean {
    return this.#slabAt(position).words[(this.#offsetOf(position) >>> 2) + 2] !== 0;
  }

  /** The key at `position`. It is a view, and valid until the store changes. */
  keyOf(position: number): Uint8Array {
    const { buffer, words } = this.#slabAt(position);
    const offset = this.#offsetOf(position);
    return new Uint8Array(buffer, offset + HEADER_BYTES, words[(offset >>> 2) + 2]);
  }

  /** The value at `position`, which must be in memory. It is a view, like the key. */
  valueOf(position: number): Uint8Array {
    const { buffer, words } = this.#slabAt(position);
    const offset = this.#offsetOf(position);
    const start = offset + HEADER_BYTES + (words[(offset >>> 2) + 2] as number);
    return new Uint8Array(buffer, start, words[(offset >>> 2) + 3]);
  }

  /** Only for an item whose value is on disk. */
  addressOf(position: number): StoredAddress {
    const { words } = this.#slabAt(position);
    const word = this.#offsetOf(position) >>> 2;
    const first = word + addressWordOf(words[word + 2] as number);
    const pack = words[first] as number;
    return { pack, at: words[first + 1] as number, crc: words[first + 2] as number };
  }

  /** For reading many items: a view of each would cost more than a short one takes to read. */
  placeOf(position: number, otherValueLength?: number): Place {
    const { buffer, view, words } = this.#slabAt(position);
    const offset = this.#offsetOf(position);
    const keyLength = words[(offset >>> 2) + 2] as number;
    const valueLength = otherValueLength ?? (words[(offset >>> 2) + 3] as number) & LENGTH_MASK;
    return { buffer, view, start: offset + HEADER_BYTES, keyLength, valueLength };
  }

  valueLengthOf(position: number): number {
    return this.#lengthWordOf(position) & LENGTH_MASK;
  }

  /** The length of the value if the item has only its address, otherwise 0. */
  lengthOnDiskOf(position: number): number {
    const word = this.#lengthWordOf(position);
    return word < 0 ? word & LENGTH_MASK : 0;
  }

  /** Compares the key at `position` with `key`: less than 0, 0, or more than 0. */
  compareKey(position: number, key: Uint8Array): number {
    const { bytes, words } = this.#slabAt(position);
    const offset = this.#offsetOf(position);
    const length = words[(offset >>> 2) + 2] as number;
    const start = offset + HEADER_BYTES;
    const common = Math.min(length, key.length);
    for (let at = 0; at < common; at++) {
      const difference = (bytes[start + at] as number) - (key[at] as number);
      if (difference !== 0) return difference;
    }
    return length - key.length;
  }

  isKey(position: number, key: Uint8Array): boolean {
    const { bytes, words } = this.#slabAt(position);
    const offset = this.#offsetOf(position);
    if (words[(offset >>> 2) + 2] !== key.length) return false;
    const start = offset + HEADER_BYTES;
    for (let at = 0; at < key.length; at++) if (bytes[start + at] !== key[at]) return false;
    return true;
  }

  #lengthWordOf(position: number): number {
    return this.#slabAt(position).words[(this.#offsetOf(position) >>> 2) + 3] as number;
  }

  #slabAt(position: number): Slab {
    return this.#slabs[position >>> this.#unitBits] as Slab;
  }

  #offsetOf(position: number): number {
    return (position & this.#unitMask) * UNIT_BYTES;
  }

  /** Writes all of an item but what follows its key, and returns its position. */
  #begin(version: number, keyNumber: number, key: Uint8Array, lengthWord: number): number {
    const position = this.#allocate(key.length, lengthWord);
    const { bytes, words } = this.#slabAt(position);
    const offset = this.#offsetOf(position);
    const word = offset >>> 2;
    words[word] = version;
    words[word + 1] = keyNumber;
    words[word + 2] = key.length;
    words[word + 3] = lengthWord;
    if (key.length > 0) bytes.set(key, offset + HEADER_BYTES);
    return position;
  }

  #allocate(keyBytes: number, lengthWord: number): number {
    const size = sizeOf(keyBytes, lengthWord);
    const number = this.#slabFor(size, lengthWord < 0 ? ADDRESSES : VALUES);
    const slab = this.#slabs[number] as Slab;
    const offset = slab.used;
    slab.used += size;
    slab.live += size;
    this.liveBytes += size;
    return number * (this.#unitMask + 1) + offset / UNIT_BYTES;
  }

  /** The number of a slab with space for an item. A large item gets a slab for itself. */
  #slabFor(size: number, kind: typeof VALUES | typeof ADDRESSES): number {
    if (size > this.#slabBytes / 4) return this.#addSlab(size);
    const last = this.#open[kind];
    const slab = last === NO_SLAB ? undefined : this.#slabs[last];
    if (slab !== undefined && slab.used + size <= this.#slabBytes) return last;
    const next = this.#addSlab(this.#slabBytes);
    this.#open[kind] = next;
    if (slab?.live === 0) this.#dropSlab(last, slab);
    else if (slab !== undefined && isSparse(slab)) this.#sparse.push(last);
    return next;
  }

  #isOpen(number: number): boolean {
    return number === this.#open[VALUES] || number === this.#open[ADDRESSES];
  }

  #addSlab(size: number): number {
    const number = this.#freeNumbers.pop() ?? this.#slabs.length;
    assert((number + 1) * (this.#unitMask + 1) <= POSITIONS_MAX, "slabs: the store is full");
    const slab = size === this.#slabBytes ? this.#takeSpare() : makeSlab(size);
    this.#slabs[number] = slab;
    this.heldBytes += slab.bytes.length;
    return number;
  }

  /** Allocating in batches causes fewer full garbage collections. Unused slabs aren't resident. */
  #takeSpare(): Slab {
    if (this.#spare.length === 0) {
      const count = Math.min(SPARE_SLABS_MAX, 1 + (this.#slabs.length >>> 2));
      for (let made = 0; made < count; made++) this.#spare.push(makeSlab(this.#slabBytes));
    }
    return this.#spare.pop() as Slab;
  }

  #dropSlab(number: number, slab: Slab): void {
    this.#slabs[number] = undefined;
    this.#freeNumbers.push(number);
    this.heldBytes -= slab.bytes.length;
    if (slab.bytes.length !== this.#slabBytes || this.#spare.length >= SPARE_SLABS_MAX) return;
    slab.used = 0;
    this.#spare.push(slab);
  }
}

function makeSlab(size: number): Slab {
  const buffer = new ArrayBuffer(size);
  return {
    buffer,
    bytes: new Uint8Array(buffer),
    words: new Int32Array(buffer),
    view: new DataView(buffer),
    used: 0,
    live: 0,
  };
}

function sizeOf(keyBytes: number, lengthWord: number): number {
  return (HEADER_BYTES + keyBytes + storedBytes(lengthWord) + UNIT_BYTES - 1) & -UNIT_BYTES;
}

/** An address begins at the first whole word after the key. That never makes its item longer. */
function addressWordOf(keyBytes: number): number {
  return (HEADER_BYTES + keyBytes + 3) >>> 2;
}

/** What follows the key of an item: a value or its address. */
function storedBytes(lengthWord: number): number {
  return lengthWord < 0 ? ADDRESS_BYTES : lengthWord;
}

/**
 * A quarter of the slab is no longer needed. With half as the limit, twice as much stays unused.
 */
function isSparse({ live, used }: Slab): boolean {
  return live * 4 < used * 3;
}
