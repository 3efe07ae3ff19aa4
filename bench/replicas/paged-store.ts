/** A small copy-on-write state machine: values of equal size in pages. */

import type { Machine } from "holdfast/replica";

export const KEYS = 1_000_000;
const VALUE_BYTES = 64;
const KEYS_PER_PAGE = 1024;
const KEY_BYTES = 4;

/** A command that writes `value` to the keys from `first` on. */
export function write(first: number, value: Uint8Array): Uint8Array {
  const command = new Uint8Array(KEY_BYTES + value.length);
  new DataView(command.buffer).setUint32(0, first);
  command.set(value, KEY_BYTES);
  return command;
}

/** Commands that write all keys, a page at a time. */
export function* writeAll(): Generator<Uint8Array> {
  const value = new Uint8Array(KEYS_PER_PAGE * VALUE_BYTES).fill(0xa5);
  for (let first = 0; first < KEYS; first += KEYS_PER_PAGE) yield write(first, value);
}

export class PagedStore implements Machine<void> {
  /** Whether commands go on while a snapshot is read. */
  isFrozen = true;
  /** Called after each command. */
  applied: () => void = () => {};
  #pages: Uint8Array[] = Array.from({ length: Math.ceil(KEYS / KEYS_PER_PAGE) }, newPage);
  /** Pages that a snapshot may still read. A write replaces them by a copy. */
  #shared = new Set<Uint8Array>();

  apply(command: Uint8Array): void {
    const first = new DataView(command.buffer, command.byteOffset).getUint32(0);
    const at = Math.floor(first / KEYS_PER_PAGE);
    let page = this.#pages[at] ?? newPage();
    if (this.#shared.delete(page)) page = page.slice();
    this.#pages[at] = page;
    page.set(command.subarray(KEY_BYTES), (first % KEYS_PER_PAGE) * VALUE_BYTES);
    this.applied();
  }

  *snapshot(resume: () => void): Generator<Uint8Array> {
    const pages = [...this.#pages];
    this.#shared = new Set(pages);
    if (this.isFrozen) resume();
    yield* pages;
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const whole: Uint8Array[] = [];
    for await (const chunk of chunks) whole.push(chunk);
    const bytes = Buffer.concat(whole);
    this.#pages = this.#pages.map((page, at) => {
      return Uint8Array.from(bytes.subarray(at * page.length, (at + 1) * page.length));
    });
  }
}

function newPage(): Uint8Array {
  return new Uint8Array(KEYS_PER_PAGE * VALUE_BYTES);
}
