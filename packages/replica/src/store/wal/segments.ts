/** The segments of the log, oldest first, and which of them are obsolete. */

import type { Index, Term } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { LogPoint, WalRecord } from "./record.ts";

export interface Segment {
  readonly name: string;
  readonly sequence: number;
  /** Length of its header and records, in bytes, without free space. */
  usedBytes: number;
  /** Its highest entry that no later record has truncated; 0 for none. */
  lastIndex: Index;
  /** The term of that entry; 0 if it isn't known, after a truncation. */
  lastTerm: Term;
  /** It was found damaged while the log was open. */
  isDamaged: boolean;
}

export class SegmentList {
  readonly #segments: Segment[] = [];

  get all(): readonly Segment[] {
    return this.#segments;
  }

  get count(): number {
    return this.#segments.length;
  }

  get usedBytes(): number {
    let sum = 0;
    for (const segment of this.#segments) sum += segment.usedBytes;
    return sum;
  }

  get newest(): Segment {
    const newest = this.#segments.at(-1);
    assert(newest !== undefined, "segments.newest: none");
    return newest;
  }

  push(name: string, sequence: number): Segment {
    const segment = { name, sequence, usedBytes: 0, lastIndex: 0, lastTerm: 0, isDamaged: false };
    this.#segments.push(segment);
    return segment;
  }

  pop(): void {
    this.#segments.pop();
  }

  /** Updates the list for a record that goes to the newest segment. */
  apply(record: WalRecord): void {
    const { reset, truncateFrom, entries } = record;
    if (reset !== undefined) this.#lower(0);
    if (truncateFrom !== 0) this.#lower(truncateFrom - 1);
    const last = entries.at(-1);
    if (last === undefined) return;
    const { newest } = this;
    newest.lastIndex = last.index;
    newest.lastTerm = last.term;
  }

  /** The last entry of the newest segment that ends at or before `index`. */
  endBefore(index: Index): LogPoint | undefined {
    const found = this.#segments.findLast((one) => one.lastTerm > 0 && one.lastIndex <= index);
    return found && { index: found.lastIndex, term: found.lastTerm };
  }

  /**
   * Removes and returns the oldest segment if all its entries are at or before `startIndex` or were
   * truncated. Never removes the newest one, because it holds the current state of the log.
   */
  takeObsolete(startIndex: Index): Segment | undefined {
    const oldest = this.#segments[0];
    if (oldest === undefined || this.#segments.length === 1) return undefined;
    if (oldest.lastIndex > startIndex) return undefined;
    this.#segments.shift();
    return oldest;
  }

  #lower(last: Index): void {
    for (const segment of this.#segments) {
      if (segment.lastIndex > last) segment.lastTerm = 0;
      segment.lastIndex = Math.min(segment.lastIndex, last);
    }
  }
}
