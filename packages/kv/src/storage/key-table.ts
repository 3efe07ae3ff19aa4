/**
 * Finds a key's number by its bytes: a hash table outside of the V8 heap. It consists of many small
 * tables that grow one by one, because growing a large one would stop the process.
 */

import { NONE } from "./versions.ts";

const TABLE_BITS = 10;
const TABLES = 1 << TABLE_BITS;
const SLOTS_MIN = 8;
/** Up to here all keys are in one table: finding one of many takes three more cache misses. */
const ONE_TABLE_KEYS_MAX = 6000;
const REMEMBERED_BYTES_MAX = 256;

/** Says whether a key number is that of these bytes. */
export interface KeyReader {
  isKey(keyNumber: number, key: Uint8Array): boolean;
}

/** Two numbers per slot: the hash of a key, and the key's number plus 1, so that 0 is free. */
interface Table {
  slots: Int32Array;
  used: number;
}

export class KeyTable {
  #tables: (Table | undefined)[] = [undefined];
  readonly #reader: KeyReader;
  /** Comes from outside, so that clients can't guess keys that have the same hash. */
  readonly #seed: number;
  /** A copy of the key that was hashed last. Most transactions compare a key and then write it. */
  readonly #lastKey = new Uint8Array(REMEMBERED_BYTES_MAX);
  #lastLength = NONE;
  #lastHash = 0;

  constructor(reader: KeyReader, seed: number) {
    this.#reader = reader;
    this.#seed = seed;
  }

  /** The number of this key, or {@link NONE}. */
  find(key: Uint8Array, hash: number): number {
    const slots = this.#tables[this.#placeOf(hash)]?.slots;
    if (slots === undefined) return NONE;
    const mask = slots.length / 2 - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const stored = slots[slot * 2 + 1] as number;
      if (stored === 0) return NONE;
      if (slots[slot * 2] === hash && this.#reader.isKey(stored - 1, key)) return stored - 1;
    }
  }

  /** Splits the table before a large batch of keys is added, because more usually follow. */
  reserve(keys: number): void {
    if (this.#tables.length === 1 && keys > ONE_TABLE_KEYS_MAX / 2) this.#split();
  }

  /** Adds a key that isn't in the table. */
  add(keyNumber: number, hash: number): void {
    if (this.#tables.length === 1 && this.#tables[0]?.used === ONE_TABLE_KEYS_MAX) this.#split();
    const at = this.#placeOf(hash);
    const table = this.#tables[at] ?? { slots: new Int32Array(SLOTS_MIN * 2), used: 0 };
    this.#tables[at] = table;
    // At most three quarters are used, so that searches stay short and always end.
    if (table.used * 8 >= table.slots.length * 3) grow(table);
    insert(table.slots, hash, keyNumber + 1);
    table.used++;
  }

  remove(keyNumber: number, hash: number): void {
    const table = this.#tables[this.#placeOf(hash)] as Table;
    const { slots } = table;
    const mask = slots.length / 2 - 1;
    let free = hash & mask;
    while (slots[free * 2 + 1] !== keyNumber + 1) free = (free + 1) & mask;
    table.used--;
    // Entries after the gap move into it, unless that would be before the place of their hash.
    for (let slot = (free + 1) & mask; slots[slot * 2 + 1] !== 0; slot = (slot + 1) & mask) {
      const home = (slots[slot * 2] as number) & mask;
      if (((slot - home) & mask) < ((slot - free) & mask)) continue;
      slots[free * 2] = slots[slot * 2] as number;
      slots[free * 2 + 1] = slots[slot * 2 + 1] as number;
      free = slot;
    }
    slots[free * 2 + 1] = 0;
  }

  /** Like `sipHash`, but faster for the same key again. */
  hashOf(key: Uint8Array): number {
    const { length } = key;
    if (length > REMEMBERED_BYTES_MAX) return this.sipHash(key);
    const last = this.#lastKey;
    let same = 0;
    while (same < length && last[same] === key[same]) same++;
    if (same < length || length !== this.#lastLength) {
      last.set(key);
      this.#lastLength = length;
      this.#lastHash = this.sipHash(key);
    }
    return this.#lastHash;
  }

  /**
   * HalfSipHash-1-3, as a signed number. With simpler hashes, clients can make keys that have the
   * same one whatever the seed is, and a search then looks at all of them.
   */
  sipHash(key: Uint8Array): number {
    const { length } = key;
    const tailAt = length & ~3;
    let v0 = this.#seed;
    let v1 = ~this.#seed;
    let v2 = this.#seed ^ 0x6c796765;
    let v3 = ~this.#seed ^ 0x74656462;
    // One round for each 4 bytes, one for the rest and the length, and three without input.
    for (let at = 0; at <= tailAt + 12; at += 4) {
      let word = 0;
      if (at <= tailAt) word = at < tailAt ? wordAt(key, at) : lastWord(key, at);
      if (at === tailAt + 4) v2 ^= 0xff;
      v3 ^= word;
      v0 = (v0 + v1) | 0;
      v1 = rotate(v1, 5) ^ v0;
      v0 = rotate(v0, 16);
      v2 = (v2 + v3) | 0;
      v3 = rotate(v3, 8) ^ v2;
      v0 = (v0 + v3) | 0;
      v3 = rotate(v3, 7) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = rotate(v1, 13) ^ v2;
      v2 = rotate(v2, 16);
      v0 ^= word;
    }
    return v1 ^ v3;
  }

  #placeOf(hash: number): number {
    return (hash >>> (32 - TABLE_BITS)) & (this.#tables.length - 1);
  }

  #split(): void {
    const slots = this.#tables[0]?.slots ?? [];
    this.#tables = new Array(TABLES).fill(undefined);
    for (let at = 0; at < slots.length; at += 2) {
      const stored = slots[at + 1] as number;
      if (stored !== 0) this.add(stored - 1, slots[at] as number);
    }
  }
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}

/** The 4 bytes from `at` on as a number. */
function wordAt(key: Uint8Array, at: number): number {
  const low = (key[at] as number) | ((key[at + 1] as number) << 8);
  return low | ((key[at + 2] as number) << 16) | ((key[at + 3] as number) << 24);
}

/** The last bytes, less than 4, and the length. */
function lastWord(key: Uint8Array, from: number): number {
  let word = key.length << 24;
  for (let at = from; at < key.length; at++) word |= (key[at] as number) << ((at - from) * 8);
  return word;
}

function grow(table: Table): void {
  const { slots } = table;
  table.slots = new Int32Array(slots.length * 2);
  for (let at = 0; at < slots.length; at += 2) {
    const stored = slots[at + 1] as number;
    if (stored !== 0) insert(table.slots, slots[at] as number, stored);
  }
}

function insert(slots: Int32Array, hash: number, stored: number): void {
  const mask = slots.length / 2 - 1;
  let slot = hash & mask;
  while (slots[slot * 2 + 1] !== 0) slot = (slot + 1) & mask;
  slots[slot * 2] = hash;
  slots[slot * 2 + 1] = stored;
}
