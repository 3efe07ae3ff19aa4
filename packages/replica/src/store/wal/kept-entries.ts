/**
 * Leaves out the entries that a start doesn't need in memory. The log on disk reaches back to the
 * oldest kept snapshot, but the core keeps only a few entries before the newest one (space-5).
 */

import type { Entry, Index, RaftConfig } from "@holdfast/raft";
import { assert, entryBytes } from "@holdfast/raft/internal";
import type { LogPoint } from "./record.ts";

export type TrailingLimits = Pick<RaftConfig, "trailingEntries" | "trailingBytes">;

interface Log {
  readonly start: LogPoint;
  readonly entries: readonly Entry[];
}

export class TrailingEntries {
  readonly #snapshotIndex: Index;
  readonly #bytesMax: number;
  /** The log in memory will begin after this entry, which is kept until then for its term. */
  #start: Index;

  constructor(snapshotIndex: Index, { trailingEntries, trailingBytes }: TrailingLimits) {
    this.#snapshotIndex = snapshotIndex;
    this.#bytesMax = trailingBytes;
    this.#start = snapshotIndex - trailingEntries;
  }

  /** Whether none of the entries that have been read so far is needed. */
  needsNoneOf(entries: readonly Entry[]): boolean {
    return (entries.at(-1)?.index ?? 0) < this.#start;
  }

  /** Those of the entries read so far that may be needed. It looks at all the trailing ones. */
  neededOf(entries: Entry[]): Entry[] {
    const first = entries[0]?.index ?? this.#start;
    let bytes = 0;
    let index = Math.min(this.#snapshotIndex, first + entries.length - 1);
    for (; index >= first && index > this.#start; index--) {
      bytes += entryBytes(entries[index - first] as Entry);
      if (bytes > this.#bytesMax) this.#start = index;
    }
    return first < this.#start ? entries.slice(this.#start - first) : entries;
  }

  /**
   * The log for the core, once all is read. If the disk's log ends before the trailing entries, the
   * result is empty, and like that log it lacks the last entry of the snapshot.
   */
  logOf(start: LogPoint, read: Entry[]): Log {
    const entries = this.neededOf(read);
    const [first] = entries;
    if (first === undefined || this.#start <= start.index) return { start, entries };
    assert(first.index === this.#start, "trailing entries: the first one is missing");
    return { start: { index: first.index, term: first.term }, entries: entries.slice(1) };
  }
}
