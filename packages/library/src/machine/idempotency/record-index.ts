/**
 * Finds the page and the offset of a record by its id. A `Map` of a million texts would take three
 * times the memory, all of it in the heap, and would block the member each time that it grows.
 *
 * This is a hash table with open addressing, in 256 parts that grow one by one. Nothing is deleted
 * from it: a slot whose page is gone is used again, or left out when its part is rebuilt.
 */

/**
 * A slot has a word of the id, the number of the page, and the offset. Page 0 marks it as empty.
 */
const SLOT_WORDS = 3;
const SLOTS_MIN = 8;
const LOAD_MAX = 0.75;

interface Part {
  readonly slots: Uint32Array;
  /** The slots that aren't empty. */
  used: number;
}

export class RecordIndex {
  readonly #parts = new Map<number, Part>();
  readonly #hasPage: (page: number) => boolean;

  constructor(hasPage: (page: number) => boolean) {
    this.#hasPage = hasPage;
  }

  /** The id begins at `from` in `bytes`. It is a hash, so any of its bytes are evenly spread. */
  add(bytes: Uint8Array, from: number, page: number, offset: number): void {
    const nth = bytes[from] as number;
    let part = this.#parts.get(nth);
    if (part === undefined || part.used >= (LOAD_MAX * part.slots.length) / SLOT_WORDS) {
      part = this.#rebuilt(part?.slots);
      this.#parts.set(nth, part);
    }
    this.#put(part, wordAt(bytes, from + 1), page, offset);
  }

  /** Calls `look` for each place that may have this id, until it returns something. */
  find<T>(id: Uint8Array, look: (page: number, offset: number) => T | undefined): T | undefined {
    const slots = this.#parts.get(id[0] as number)?.slots;
    if (slots === undefined) return undefined;
    const word = wordAt(id, 1);
    for (let at = startOf(word, slots); slots[at + 1] !== 0; at = after(at, slots)) {
      const found =
        slots[at] === word ? look(slots[at + 1] as number, slots[at + 2] as number) : undefined;
      if (found !== undefined) return found;
    }
    return undefined;
  }

  clear(): void {
    this.#parts.clear();
  }

  #put(part: Part, word: number, page: number, offset: number): void {
    const { slots } = part;
    let at = startOf(word, slots);
    while (this.#hasPage(slots[at + 1] as number)) at = after(at, slots);
    if (slots[at + 1] === 0) part.used++;
    [slots[at], slots[at + 1], slots[at + 2]] = [word, page, offset];
  }

  /** A part that the live slots fill by at most a half. */
  #rebuilt(old: Uint32Array = new Uint32Array()): Part {
    const live: number[] = [];
    for (let at = 0; at < old.length; at += SLOT_WORDS)
      if (this.#hasPage(old[at + 1] as number)) live.push(at);
    const slots = new Uint32Array(SLOT_WORDS * Math.max(SLOTS_MIN, 2 * live.length));
    const part = { slots, used: 0 };
    for (const at of live)
      this.#put(part, old[at] as number, old[at + 1] as number, old[at + 2] as number);
    return part;
  }
}

function startOf(word: number, slots: Uint32Array): number {
  return SLOT_WORDS * (word % (slots.length / SLOT_WORDS));
}

function after(at: number, slots: Uint32Array): number {
  return (at + SLOT_WORDS) % slots.length;
}

function wordAt(bytes: Uint8Array, from: number): number {
  let word = 0;
  for (let at = from; at < from + 4; at++) word = (word << 8) | (bytes[at] as number);
  return word >>> 0;
}
