/**
 * A map for the numbers of pending calls, which count up. They rarely collide in a ring, so it
 * needs no hashing, and no new table after some deletions as a `Map` does.
 */

const SLOTS_MIN = 4;
/** A larger ring shrinks when most of it is empty. */
const IDLE_SLOTS_MAX = 1024;

/** Keys are whole numbers. Iterates in their order. */
export class SerialMap<V extends object> implements Iterable<[number, V]> {
  size = 0;
  #keys: number[] = [];
  /** Its length is a power of 2. */
  #values: (V | undefined)[] = [];
  /** Entries whose slot was occupied. With keys that a client chooses, these can be most. */
  #others: Map<number, V> | undefined;

  constructor(entries: Iterable<readonly [number, V]> = []) {
    this.#resize(SLOTS_MIN);
    for (const [key, value] of entries) this.set(key, value);
  }

  has(key: number): boolean {
    return this.get(key) !== undefined;
  }

  get(key: number): V | undefined {
    const slot = key & (this.#values.length - 1);
    return (this.#keys[slot] === key ? this.#values[slot] : undefined) ?? this.#others?.get(key);
  }

  set(key: number, value: V): void {
    if (this.size > 0) this.take(key);
    // Keeps the ring sparse: HTTP/2 stream ids use every other slot, and some calls end late.
    if (4 * this.size >= this.#values.length) this.#resize(2 * this.#values.length);
    this.#put(key, value);
    this.size++;
  }

  /** Removes a value and returns it; undefined if there was none. */
  take(key: number): V | undefined {
    const value = this.get(key);
    if (value === undefined) return undefined;
    const slots = this.#values.length;
    const slot = key & (slots - 1);
    if (this.#keys[slot] === key && this.#values[slot] === value) this.#values[slot] = undefined;
    else if (this.#others?.delete(key) && this.#others.size === 0) this.#others = undefined;
    this.size--;
    if (slots > IDLE_SLOTS_MAX && 32 * this.size < slots) this.#resize(slots / 2);
    return value;
  }

  *values(): Generator<V, void> {
    for (const [, value] of this) yield value;
  }

  /** The entries that are there now, and still are when it is their turn. */
  *[Symbol.iterator](): Iterator<[number, V]> {
    for (const entry of this.#entries().sort(([a], [b]) => a - b)) {
      if (this.get(entry[0]) === entry[1]) yield entry;
    }
  }

  #put(key: number, value: V): void {
    const slot = key & (this.#values.length - 1);
    if (this.#values[slot] === undefined) {
      this.#keys[slot] = key;
      this.#values[slot] = value;
    } else {
      this.#others ??= new Map();
      this.#others.set(key, value);
    }
  }

  #entries(): [number, V][] {
    const entries = [...(this.#others ?? [])];
    this.#values.forEach((value, slot) => {
      if (value !== undefined) entries.push([this.#keys[slot] as number, value]);
    });
    return entries;
  }

  #resize(slots: number): void {
    const entries = this.#entries();
    this.#keys = new Array(slots).fill(0);
    this.#values = new Array(slots).fill(undefined);
    this.#others = undefined;
    for (const [key, value] of entries) this.#put(key, value);
  }
}
