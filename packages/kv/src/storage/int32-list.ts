/** A long list of 32-bit integers, in pages: it grows without copying what it has. */

const PAGE_BITS = 12;
const PAGE_SIZE = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_SIZE - 1;

export class Int32List {
  readonly #pages: Int32Array[] = [];
  /** Entries of the first page that were dropped. */
  #start: number;
  /** Only the list changes it. */
  length = 0;

  constructor() {
    // With an initializer, V8 would assume a constant. The first compaction would then discard the
    // optimized code of the whole store.
    this.#start = 0;
  }

  get(index: number): number {
    const at = this.#start + index;
    return (this.#pages[at >>> PAGE_BITS] as Int32Array)[at & PAGE_MASK] as number;
  }

  set(index: number, value: number): void {
    const at = this.#start + index;
    (this.#pages[at >>> PAGE_BITS] as Int32Array)[at & PAGE_MASK] = value;
  }

  push(value: number): void {
    if (this.#start + this.length === this.#pages.length * PAGE_SIZE)
      this.#pages.push(new Int32Array(PAGE_SIZE));
    this.set(this.length++, value);
  }

  dropLast(): void {
    this.length--;
  }

  /** Drops the first `count` entries. The others then have lower indexes. */
  dropFirst(count: number): void {
    this.#start += count;
    this.length -= count;
    const pages = this.#start >>> PAGE_BITS;
    if (pages === 0) return;
    this.#pages.splice(0, pages);
    this.#start -= pages * PAGE_SIZE;
  }
}
