/**
 * Old entries of the log, in typed arrays. As objects, they would be most of the heap until the
 * next snapshots, and each would keep the packet in memory that it came with.
 */

import { assert } from "./assert.ts";
import type { Entry, EntryKind, Index } from "./entry.ts";

const KINDS: readonly EntryKind[] = ["command", "noop", "members", "service"];

/** The numbers of an entry. `END` is where its data ends. */
const TERM = 0;
const TIME = 1;
const KIND = 2;
const END = 3;
const COLUMNS = 4;

/** A page ends with the entry that exceeds this. Only whole pages are freed. */
const PAGE_BYTES = 256 << 10;

/** Entries of this mean size stay objects: they are few, and a copy costs more than it saves. */
const LARGE_BYTES = 4 << 10;

type Page = { readonly first: Index; readonly last: Index } & (
  | { readonly rows: Float64Array; readonly data: Uint8Array }
  | { readonly entries: readonly Entry[] }
);

export class PackedEntries {
  /** Oldest first, without gaps. */
  readonly #pages: Page[] = [];

  /** Adds entries that follow the last ones. Their `members` may be left out. */
  add(entries: readonly Entry[]): void {
    let from = 0;
    let bytes = 0;
    for (let at = 0; at < entries.length; at++) {
      bytes += (entries[at] as Entry).data.length;
      if (bytes < PAGE_BYTES && at + 1 < entries.length) continue;
      this.#pages.push(pageOf(entries.slice(from, at + 1), bytes));
      from = at + 1;
      bytes = 0;
    }
  }

  /** Its data is never overwritten. */
  at(index: Index): Entry {
    const page = this.#pages[this.#firstAfter(index - 1)];
    assert(page !== undefined && page.first <= index, "packed entries: out of range");
    if ("entries" in page) return page.entries[index - page.first] as Entry;
    const { rows, data } = page;
    const row = (index - page.first) * COLUMNS;
    const start = row === 0 ? 0 : rows[row - COLUMNS + END];
    return {
      index,
      // Unrounded, they would be boxed, and V8 would then box these fields in all entries.
      term: Math.round(rows[row + TERM] as number),
      time: Math.round(rows[row + TIME] as number),
      kind: KINDS[rows[row + KIND] as number] as EntryKind,
      data: data.subarray(start, rows[row + END]),
    };
  }

  /** Frees the pages that have no entry after `index`. */
  dropUpTo(index: Index): void {
    this.#pages.splice(0, this.#firstAfter(index));
  }

  /** The number of the first page with an entry after `index`. */
  #firstAfter(index: Index): number {
    let low = 0;
    let high = this.#pages.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#pages[middle] as Page).last <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function pageOf(entries: readonly Entry[], dataBytes: number): Page {
  const first = (entries[0] as Entry).index;
  const last = first + entries.length - 1;
  if (dataBytes >= entries.length * LARGE_BYTES) return { first, last, entries };
  const rowBytes = entries.length * COLUMNS * Float64Array.BYTES_PER_ELEMENT;
  const buffer = new ArrayBuffer(rowBytes + dataBytes);
  const rows = new Float64Array(buffer, 0, entries.length * COLUMNS);
  const data = new Uint8Array(buffer, rowBytes);
  let row = 0;
  let end = 0;
  for (const entry of entries) {
    data.set(entry.data, end);
    end += entry.data.length;
    rows[row + TERM] = entry.term;
    rows[row + TIME] = entry.time;
    rows[row + KIND] = KINDS.indexOf(entry.kind);
    rows[row + END] = end;
    row += COLUMNS;
  }
  return { first, last, rows, data };
}
