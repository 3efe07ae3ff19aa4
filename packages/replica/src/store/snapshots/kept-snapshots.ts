/**
 * The list of a replica's usable snapshots, and the rules for which of them it must keep (§7). It
 * changes no file: `snapshot-store.ts` installs and removes those.
 */

import type { Index, SnapshotMeta } from "@holdfast/raft";
import type { HeldSnapshot, Stored } from "./stored.ts";

export class KeptSnapshots {
  /** The snapshots that backups are reading. They stay, however old they are. */
  readonly held: Set<HeldSnapshot> = new Set();
  /** How many good snapshots to keep. */
  readonly #count: number;
  #all: readonly Stored[];
  /** The snapshots before this one are given up, as long as this one is usable. */
  #sufficient: Index = 0;

  constructor(stored: readonly Stored[], count: number) {
    this.#all = [...stored].sort(oldestFirst);
    this.#count = count;
  }

  /** The usable snapshots, oldest first. */
  get all(): readonly Stored[] {
    return this.#all;
  }

  /** The index of the oldest snapshot that should be kept, or 0 while there are too few. */
  get logNeededAfter(): Index {
    return this.#all.at(-this.#count)?.meta.index ?? 0;
  }

  newest(): SnapshotMeta | undefined {
    return this.#all.at(-1)?.meta;
  }

  find(index: Index): Stored | undefined {
    return this.#all.find((stored) => stored.meta.index === index);
  }

  /** Adds a snapshot, which replaces any other with its index. */
  add(stored: Stored): void {
    const others = this.#all.filter(({ meta }) => meta.index !== stored.meta.index);
    this.#all = [...others, stored].sort(oldestFirst);
  }

  /** Takes the snapshots off the list for which `isKept` returns false. */
  retain(isKept: (stored: Stored) => boolean): void {
    this.#all = this.#all.filter(isKept);
  }

  isHeld(index: Index): boolean {
    return [...this.held].some((one) => one.index === index);
  }

  /** Stops keeping the snapshots before this one as a reserve, to get space on a full disk. */
  giveUpBefore(index: Index): void {
    this.#sufficient = index;
  }

  /** Ends the holds of backups on the snapshots that were given up. */
  releaseGivenUp(): void {
    for (const held of this.held) {
      if (held.index < this.#sufficient && this.find(this.#sufficient)) held.release();
    }
  }

  /**
   * No start will use a snapshot before the returned index, and the newest one is never before it.
   * The durable log begins at `logStart`.
   */
  oldestUseful(logStart: Index): Index {
    const sufficient = this.find(this.#sufficient) ? this.#sufficient : 0;
    // If all snapshots that the log follows are damaged, `recover` needs the older ones.
    const followed = (this.newest()?.index ?? 0) >= logStart ? logStart : 0;
    return Math.max(this.logNeededAfter, followed, sufficient);
  }
}

function oldestFirst(a: Stored, b: Stored): number {
  return a.meta.index - b.meta.index;
}
