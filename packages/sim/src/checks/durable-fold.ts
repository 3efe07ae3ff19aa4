/** Rebuilds the log from durable records, and tracks which segment holds which entry. */

import { assert, type Entry, type HardState, type Index, NO_NODE } from "@holdfast/raft";
import { type LogPoint, type WalRecord, withData } from "@holdfast/replica";

interface FoldedSegment {
  readonly sequence: number;
  /** Highest entry in this segment that is still in the log; 0 for none. */
  lastIndex: Index;
}

export class DurableFold {
  hardState: HardState = { term: 0, vote: NO_NODE };
  /** The log starts after this point. */
  start: LogPoint = { index: 0, term: 0 };
  /** Lowest index in `#entries` that is still in the log. */
  firstIndex: Index = 1;
  lastIndex: Index = 0;
  /** The first element has index `#base`. Elements before `firstIndex` are compacted. */
  #entries: Entry[] = [];
  #base: Index = 1;
  /** Oldest first. */
  #segments: FoldedSegment[] = [];

  /** Whether the oldest segment can be removed: the log needs nothing in it. */
  get hasObsolete(): boolean {
    const [oldest, ...rest] = this.#segments;
    return oldest !== undefined && rest.length > 0 && oldest.lastIndex <= this.start.index;
  }

  entryAt(index: Index): Entry | undefined {
    return index < this.firstIndex ? undefined : this.#entries[index - this.#base];
  }

  /** The term at `index`; undefined if the log doesn't have it. */
  termAt(index: Index): number | undefined {
    return index === this.start.index ? this.start.term : this.entryAt(index)?.term;
  }

  /** The next records come from this segment. */
  beginSegment(sequence: number): void {
    this.#segments.push({ sequence, lastIndex: 0 });
  }

  /** Segments before this one were removed. False if the log needed one of them. */
  removeBefore(sequence: number): boolean {
    const first = this.#segments.findIndex((segment) => segment.sequence >= sequence);
    const removed = this.#segments.splice(0, first);
    return removed.every(({ lastIndex }) => lastIndex <= this.start.index);
  }

  apply(record: WalRecord): void {
    const { head, reset, truncateFrom, hardState, entries, compact } = record;
    if (head !== undefined) {
      // The head repeats everything that is needed from earlier segments: they may be gone.
      this.hardState = head.hardState;
      this.#begin(head.start);
      if (this.#segments.length === 1) this.#empty(head.lastIndex);
    }
    if (reset !== undefined) {
      this.#begin(reset);
      this.#cutAfter(0);
      this.#empty(reset.index);
    }
    if (truncateFrom !== 0) this.#cutAfter(truncateFrom - 1);
    if (hardState !== undefined) this.hardState = hardState;
    for (const entry of entries) this.#push(entry);
    if (compact !== undefined) this.#begin(compact);
  }

  #push(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, "durable: gap between entries");
    // The payload is a view of a buffer that may change.
    this.#entries.push(withData(entry, entry.data.slice()));
    this.lastIndex = entry.index;
    const newest = this.#segments[this.#segments.length - 1];
    if (newest !== undefined) newest.lastIndex = entry.index;
  }

  /** The log now starts after `point`. */
  #begin(point: LogPoint): void {
    this.start = point;
    this.firstIndex = Math.max(this.firstIndex, point.index + 1);
  }

  #cutAfter(last: Index): void {
    if (last >= this.lastIndex) return;
    this.#entries.length = Math.max(0, last + 1 - this.#base);
    this.lastIndex = last;
    if (this.#entries.length === 0) this.#empty(last);
    this.firstIndex = Math.min(this.firstIndex, last + 1);
    for (const segment of this.#segments) segment.lastIndex = Math.min(segment.lastIndex, last);
  }

  /** Drops all entries. The next one has index `last + 1`. */
  #empty(last: Index): void {
    this.#entries = [];
    this.#base = last + 1;
    this.firstIndex = last + 1;
    this.lastIndex = last;
  }
}
