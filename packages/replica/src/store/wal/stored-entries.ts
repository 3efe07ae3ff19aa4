/**
 * Consecutive entries of a log on disk, for operators' tools. The log may be larger than the
 * memory, so only its outline is kept, and iterating reads the entries again (space-7).
 */

import type { Entry, Index, Members, Term } from "@holdfast/raft";
import { LogOutline } from "@holdfast/raft";
import type { LogPoint } from "./record.ts";

/** Yields at least the entries from `from` to `last`. */
type Read = (from: Index, last: Index) => AsyncIterable<readonly Entry[]>;

export class StoredEntries implements AsyncIterable<Entry> {
  /** The position before the first entry. */
  readonly start: LogPoint;
  /** The position of the last entry, or `start` if there is none. */
  readonly last: LogPoint;
  readonly #outline: LogOutline;
  readonly #read: Read;

  constructor(start: LogPoint, last: Index, outline: LogOutline, read: Read) {
    this.start = start;
    this.last = last > start.index ? { index: last, term: outline.termAt(last) } : start;
    this.#outline = outline;
    this.#read = read;
  }

  /** No entries after this position. */
  static none({ index, term }: LogPoint): StoredEntries {
    return new StoredEntries({ index, term }, index, new LogOutline(), async function* () {});
  }

  get length(): number {
    return this.last.index - this.start.index;
  }

  /** The newest configuration among the entries. */
  get members(): Members | undefined {
    return this.#landmarks.findLast(({ members }) => members !== undefined)?.members;
  }

  /** Undefined unless `index` is that of `start` or of one of the entries. */
  termAt(index: Index): Term | undefined {
    if (index === this.start.index) return this.start.term;
    const isInside = index > this.start.index && index <= this.last.index;
    return isInside ? this.#outline.termAt(index) : undefined;
  }

  /** Whether this is `start` or the position of one of the entries. */
  has({ index, term }: LogPoint): boolean {
    return this.termAt(index) === term;
  }

  /** The entries that continue `base`. There are none if these entries lack that position. */
  after(base: LogPoint): StoredEntries {
    if (!this.has(base)) return StoredEntries.none(base);
    const start = { index: base.index, term: base.term };
    return new StoredEntries(start, this.last.index, this.#outline, this.#read);
  }

  /** Without the entry at `index` and all later ones. */
  before(index: Index): StoredEntries {
    const last = Math.min(this.last.index, index - 1);
    return new StoredEntries(this.start, last, this.#outline, this.#read);
  }

  /** These entries up to the start of `next`, which they must have, and then those of `next`. */
  continuedBy(next: StoredEntries): StoredEntries {
    const first = this.before(next.start.index + 1);
    const start = { ...this.start, members: undefined };
    const outline = new LogOutline([start, ...first.#landmarks, ...next.#landmarks]);
    return new StoredEntries(this.start, next.last.index, outline, async function* (from, last) {
      yield* first.#runs(from, last);
      yield* next.#runs(from, last);
    });
  }

  /** How many of the first entries a log must have if it has `point` (§5.3). */
  sharedWith(point: LogPoint): number {
    // An earlier entry of the same term is from the same leader's log.
    const later = this.#landmarks.find(({ term }) => term > point.term)?.index;
    const index = Math.min(point.index, later === undefined ? this.last.index : later - 1);
    return this.termAt(index) === point.term ? index - this.start.index : 0;
  }

  /** The entries from `from` to `last`, as far as they exist. Throws like `readEntries`. */
  async *between(from: Index, last: Index): AsyncGenerator<Entry> {
    for await (const run of this.#runs(from, last)) yield* run;
  }

  [Symbol.asyncIterator](): AsyncIterator<Entry> {
    return this.between(0, this.last.index);
  }

  get #landmarks(): LogOutline["landmarks"] {
    const { start, last } = this;
    return this.#outline.landmarks.filter(
      ({ index }) => index > start.index && index <= last.index,
    );
  }

  async *#runs(from: Index, to: Index): AsyncGenerator<readonly Entry[]> {
    let next = Math.max(from, this.start.index + 1);
    const last = Math.min(to, this.last.index);
    if (next > last) return;
    for await (const run of this.#read(next, last)) {
      yield run.slice(0, last - next + 1);
      next += run.length;
      if (next > last) return;
    }
  }
}
