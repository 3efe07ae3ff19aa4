/**
 * Checks that a large state puts its snapshots off until the entries fill their memory (machine-9).
 * The entries of a run never reach the size of that state.
 */

import type { Entry, Index } from "@holdfast/raft";
import { entryBytes } from "@holdfast/raft/internal";
import type { Replica } from "@holdfast/replica";
import type { Probe } from "@holdfast/replica/internal";

/** Enough for about twenty entries. */
export const LOG_MEMORY_BYTES = 20_000;
const REPLAYED_BYTES = 1000;

/** For one process. */
export class SnapshotIntervals {
  readonly #fail: (error: Error) => void;
  /** By index: the memory that all entries which this process has applied up to there count as. */
  readonly #totals = new Map<Index, number>();
  #total = 0;
  /** The total at the last automatic snapshot. The first interval of a process may be shorter. */
  #last: number | undefined;
  #requests = 0;

  constructor(fail: (error: Error) => void) {
    this.#fail = fail;
  }

  get probe(): Probe {
    return {
      applied: (entry) => this.#applied(entry),
      restored: () => {
        this.#last = undefined;
      },
      snapshotTaken: (index) => this.#taken(index),
    };
  }

  /** A snapshot that the member asks for may come at any time. */
  ignoreRequestsTo(replica: Replica<unknown>): void {
    const snapshot = replica.snapshot.bind(replica);
    replica.snapshot = () => {
      this.#requests++;
      return snapshot().finally(() => this.#requests--);
    };
  }

  #applied(entry: Entry): void {
    this.#total += entryBytes(entry) + REPLAYED_BYTES;
    this.#totals.set(entry.index, this.#total);
  }

  #taken(index: Index): void {
    const total = this.#totals.get(index);
    if (this.#requests > 0 || total === undefined) return;
    const bytes = total - (this.#last ?? Number.NEGATIVE_INFINITY);
    this.#last = total;
    if (bytes >= LOG_MEMORY_BYTES) return;
    this.#fail(new Error(`A large state is saved again after entries of only ${bytes} bytes`));
  }
}
