/**
 * A map for what comes and goes with each call. Its table has only numbers, so the old tables that
 * V8 leaves behind keep no values alive: see `chain.ts`.
 */

/** An array with more slots than this is dropped when the map gets empty. */
const IDLE_SLOTS_MAX = 1024;

/** Iterates like a `Map`. */
export class SlotMap<K extends number | string, V extends object> implements Iterable<[K, V]> {
  readonly #slots = new Map<K, number>();
  #values: (V | undefined)[] = [];
  #free: number[] = [];

  constructor(entries: Iterable<readonly [K, V]> = []) {
    for (const [key, value] of entries) this.set(key, value);
  }

  get size(): number {
    return this.#slots.size;
  }

  has(key: K): boolean {
    return this.#slots.has(key);
  }

  get(key: K): V | undefined {
    const slot = this.#slots.get(key);
    return slot === undefined ? undefined : this.#values[slot];
  }

  set(key: K, value: V): void {
    let slot = this.#slots.get(key);
    if (slot === undefined) {
      slot = this.#free.pop() ?? this.#values.length;
      this.#slots.set(key, slot);
    }
    this.#values[slot] = value;
  }

  /** Removes a value and returns it; undefined if there was none. */
  take(key: K): V | undefined {
    const slot = this.#slots.get(key);
    if (slot === undefined) return undefined;
    const value = this.#values[slot];
    this.#slots.delete(key);
    this.#values[slot] = undefined;
    if (this.#free.push(slot) > IDLE_SLOTS_MAX && this.#slots.size === 0) {
      this.#values = [];
      this.#free = [];
    }
    return value;
  }

  keys(): Iterable<K> {
    return this.#slots.keys();
  }

  *values(): Generator<V, void> {
    for (const slot of this.#slots.values()) yield this.#values[slot] as V;
  }

  *[Symbol.iterator](): Iterator<[K, V]> {
    for (const [key, slot] of this.#slots) yield [key, this.#values[slot] as V];
  }
}
