/**
 * Leaves out the entries that a start doesn't need in memory. The log on disk reaches back to the
 * oldest kept snapshot, but the core keeps only a few entries before the newest one (space-5). If
 * the entries after that snapshot don't fit into memory, the start keeps none at all (space-7).
 */

import type { Entry, Index, RaftConfig } from "@holdfast/raft";
import { assert, entryBytes } from "@holdfast/raft";
import type { LogPoint } from "./record.ts";

/** What an entry takes on the heap besides its data, from a start until it is applied again. */
export const ENTRY_MEMORY_BYTES = 200;

export interface KeptLimits extends Pick<RaftConfig, "trailingEntries" | "trailingBytes"> {
  readonly logMemoryBytes: number;
}

/** For a reader that needs only the outline of the log. */
export const NONE_KEPT: KeptLimits = { trailingEntries: 0, trailingBytes: 0, logMemoryBytes: 0 };

interface Log {
  readonly start: LogPoint;
  readonly entries: readonly Entry[];
}

export class KeptEntries {
  readonly snapshotIndex: Index;
  readonly #bytesMax: number;
  /** The log in memory will begin after this entry, which is kept until then for its term. */
  #start: Index;
  /** The memory that is left for entries after the snapshot. */
  #freeBytes: number;

  constructor(snapshotIndex: Index, limits: KeptLimits) {
    const { trailingEntries, trailingBytes, logMemoryBytes } = limits;
    this.snapshotIndex = snapshotIndex;
    this.#bytesMax = trailingBytes;
    this.#start = snapshotIndex - trailingEntries;
    this.#freeBytes = logMemoryBytes;
  }

  /** Whether the entries after the snapshot have proved too many to keep. */
  get isLong(): boolean {
    return this.#freeBytes < 0;
  }

  /** Counts an entry that has been read. */
  count({ index, data }: Entry): void {
    if (index > this.snapshotIndex) this.#freeBytes -= data.length + ENTRY_MEMORY_BYTES;
  }

  /** Whether none of the entries that have been read so far is needed. */
  needsNoneOf(entries: readonly Entry[]): boolean {
    return this.isLong || (entries.at(-1)?.index ?? 0) < this.#start;
  }

  /** Those of the entries read so far that may be needed. It looks at all the trailing ones. */
  neededOf(entries: Entry[]): Entry[] {
    const first = entries[0]?.index ?? this.#start;
    let bytes = 0;
    let index = Math.min(this.snapshotIndex, first + entries.length - 1);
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
