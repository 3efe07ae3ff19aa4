/**
 * Tracks the first and last index of the log and its hard state, and checks that each record fits
 * the ones before it.
 */

import { type HardState, type Index, NO_NODE } from "@holdfast/raft";
import type { Head, LogPoint, WalRecord } from "./record.ts";

/** Applies records in order, without their payloads. */
export class LogExtent {
  hardState: HardState;
  start: LogPoint;
  /**
   * The records seen so far contain the entries `first..last`. `first` exceeds `start.index + 1`
   * only while reading a log whose oldest segments were removed. A later record must then move
   * `start`, so that the missing entries aren't needed.
   */
  first: Index;
  last: Index;

  constructor(head: Head) {
    this.hardState = head.hardState;
    this.start = head.start;
    this.first = head.lastIndex + 1;
    this.last = head.lastIndex;
  }

  head(): Head {
    return { hardState: this.hardState, start: this.start, lastIndex: this.last };
  }

  /** True if no entry of the log is missing. */
  get isWhole(): boolean {
    return this.first <= this.start.index + 1;
  }

  /**
   * Returns why `record` can't follow here, as constant text, or `undefined` if it can.
   * Changes nothing.
   */
  objection(record: WalRecord): string | undefined {
    if (record.head !== undefined) return this.#headObjection(record.head);
    const { hardState } = record;
    return (hardState && this.#hardStateObjection(hardState)) ?? this.#logObjection(record);
  }

  /** Applies `record`. Call `objection` first. */
  apply(record: WalRecord): void {
    const { reset, truncateFrom, entries, compact } = record;
    if (reset !== undefined) {
      this.start = reset;
      this.last = reset.index;
      this.first = reset.index + 1;
    }
    if (truncateFrom !== 0) {
      this.last = Math.min(this.last, truncateFrom - 1);
      this.first = Math.min(this.first, truncateFrom);
    }
    if (record.hardState !== undefined) this.hardState = record.hardState;
    this.last += entries.length;
    if (compact !== undefined) {
      this.start = compact;
      if (compact.index >= this.first) this.first = compact.index + 1;
    }
  }

  #hardStateObjection(next: HardState): string | undefined {
    const { term, vote } = this.hardState;
    if (next.term < term) return "the term decreases";
    const isOtherVote = next.term === term && vote !== NO_NODE && next.vote !== vote;
    return isOtherVote ? "the vote changes within a term" : undefined;
  }

  #logObjection({ reset, truncateFrom, entries, compact }: WalRecord): string | undefined {
    const start = reset ?? this.start;
    if (start.index < this.start.index) return "the start of the log moves back";
    let last = reset?.index ?? this.last;
    if (truncateFrom !== 0) {
      if (truncateFrom <= start.index) return "truncation before the start of the log";
      last = Math.min(last, truncateFrom - 1);
    }
    for (const entry of entries) {
      last += 1;
      if (entry.index !== last) return "gap between entries";
    }
    if (compact === undefined) return undefined;
    if (compact.index < start.index) return "the start of the log moves back";
    return compact.index > last ? "compaction past the end of the log" : undefined;
  }

  #headObjection(head: Head): string | undefined {
    const same =
      head.hardState.term === this.hardState.term &&
      head.hardState.vote === this.hardState.vote &&
      head.start.index === this.start.index &&
      head.start.term === this.start.term &&
      head.lastIndex === this.last;
    return same ? undefined : "segment does not continue the previous one";
  }
}
