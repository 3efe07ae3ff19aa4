/**
 * What Raft must know about entries that are only on disk: their terms, for the consistency check
 * (§5.3), and their configurations (§6). Both change rarely, so the outline of any log is small.
 */

import { type Entry, entryBytes, type Index, type Members, type Term } from "./entry.ts";

/** The first entry of a term, or an entry with a configuration. */
interface Landmark {
  readonly index: Index;
  readonly term: Term;
  readonly members: Members | undefined;
}

export class LogOutline {
  /** Oldest first. */
  readonly landmarks: Landmark[];
  /** The number and the size of all entries that were ever added. */
  #count = 0;
  #bytes = 0;

  constructor(landmarks: readonly Landmark[] = []) {
    this.landmarks = [...landmarks];
  }

  /** The mean size of an entry. */
  get meanBytes(): number {
    return Math.round(this.#bytes / Math.max(1, this.#count));
  }

  /** Notes the entry that follows the last one. */
  add(entry: Entry): void {
    const { index, term, members } = entry;
    const { landmarks } = this;
    this.#count++;
    this.#bytes += entryBytes(entry);
    if (members !== undefined || term !== landmarks[landmarks.length - 1]?.term) {
      landmarks.push({ index, term, members });
    }
  }

  /** The term of an entry that was added, or 0 for an earlier one. */
  termAt(index: Index): Term {
    return this.landmarks[this.#countUpTo(index) - 1]?.term ?? 0;
  }

  /** Forgets the entry at `from` and all later ones. */
  truncateFrom(from: Index): void {
    this.landmarks.length = this.#countUpTo(from - 1);
  }

  /** Forgets the entries before `index`. */
  dropBefore(index: Index): void {
    this.landmarks.splice(0, this.#countUpTo(index) - 1);
  }

  #countUpTo(index: Index): number {
    let low = 0;
    let high = this.landmarks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.landmarks[middle] as Landmark).index <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
