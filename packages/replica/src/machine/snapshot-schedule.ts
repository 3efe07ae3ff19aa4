/**
 * Decides when a node takes an automatic snapshot (§7). The state machine pauses while its state is
 * read, so the nodes of a cluster take turns.
 */

import type { Entry, Index } from "@holdfast/raft";
import { entryBytes } from "@holdfast/raft/internal";

export interface SnapshotPolicy {
  /** Applied entries between automatic snapshots; 0 turns this trigger off. */
  readonly everyEntries: number;
  /** Bytes of applied entries between automatic snapshots; 0 turns this trigger off. */
  readonly everyBytes: number;
}

/** Saving a state of this size takes so little that it isn't put off. */
const SMALL_BYTES = 1 << 20;

/** The position of a node among the voters, from 0. */
export interface Rank {
  readonly place: number;
  readonly voters: number;
}

/**
 * Each node takes a snapshot every `everyEntries` entries, at indexes of its own, and the indexes
 * of all nodes are spread evenly. They follow from the node's place among the voters, so nodes need
 * not talk about them, and a restart doesn't change them.
 *
 * A large state skips its turn until as many bytes of entries have followed its last snapshot
 * (thesis §5.1.2). Otherwise it would be saved again and again for a few changes, and commands
 * would wait each time.
 */
export class SnapshotSchedule {
  readonly #policy: SnapshotPolicy;
  readonly #rank: () => Rank;
  readonly #newestBytes: () => number;
  #entriesLeft = 0;
  #bytesLeft = 0;
  /** Bytes of the entries since the last snapshot. */
  #bytes = 0;

  /**
   * `rank` is a function because the members may change. `newestBytes` returns the size of the
   * newest snapshot, 0 if there is none.
   */
  constructor(policy: SnapshotPolicy, rank: () => Rank, newestBytes: () => number) {
    this.#policy = policy;
    this.#rank = rank;
    this.#newestBytes = newestBytes;
  }

  get isDue(): boolean {
    return this.#entriesLeft <= 0 || this.#bytesLeft <= 0;
  }

  /** The limit in bytes is still ahead, so the log stays bounded if a due snapshot is put off. */
  get canWait(): boolean {
    return this.#bytesLeft > 0 && this.#policy.everyBytes > 0;
  }

  /** Counts an applied entry. */
  count(entry: Entry): void {
    const bytes = entryBytes(entry);
    this.#entriesLeft--;
    this.#bytesLeft -= bytes;
    this.#bytes += bytes;
    if (this.#entriesLeft > 0) return;
    const stateBytes = this.#newestBytes();
    const isTooSoon = stateBytes > SMALL_BYTES && this.#bytes < stateBytes;
    if (isTooSoon) this.#entriesLeft += this.#policy.everyEntries;
  }

  /**
   * Starts counting from a snapshot at `index`, or from 0 if there is none. `isLocal` says that
   * this node has taken it.
   */
  restart(index: Index, isLocal: boolean): void {
    this.#bytes = 0;
    const { everyEntries, everyBytes } = this.#policy;
    const { place, voters } = this.#rank();
    const ahead = Math.floor((everyEntries * place) / voters);
    const left = everyEntries - ((index + ahead) % everyEntries);
    this.#entriesLeft = everyEntries === 0 ? Number.POSITIVE_INFINITY : left;
    // There are no byte positions that all nodes know. If a node counted a full interval from
    // another node's snapshot, both would always be due together, so its first interval is shorter.
    const part = everyEntries === 0 ? 1 - place / voters : left / everyEntries;
    this.#bytesLeft =
      everyBytes === 0 ? Number.POSITIVE_INFINITY : everyBytes * (isLocal ? 1 : part);
  }

  /** Schedules the next snapshot; the one that was due is taken now, at `index`. */
  next(index: Index): void {
    if (this.#entriesLeft <= 0) {
      this.restart(index, false);
      return;
    }
    this.#bytes = 0;
    const { everyEntries, everyBytes } = this.#policy;
    this.#entriesLeft = everyEntries === 0 ? Number.POSITIVE_INFINITY : everyEntries;
    // Carry over at most half an interval of delay, so that delays don't add up.
    this.#bytesLeft = Math.max(this.#bytesLeft, -everyBytes / 2) + everyBytes;
  }
}
