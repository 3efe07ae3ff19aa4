/**
 * Checks that a large state puts its snapshots off (machine-9). The entries of a run never reach
 * the size of that state, so each process takes at most one snapshot by itself.
 */

import type { Index } from "@holdfast/raft";
import type { Replica } from "@holdfast/replica";
import type { Probe } from "@holdfast/replica/internal";

/** For one process. */
export class SnapshotIntervals {
  readonly #fail: (error: Error) => void;
  /** The last automatic snapshot. The first interval of a process may be shorter. */
  #last: Index | undefined;
  #requests = 0;

  constructor(fail: (error: Error) => void) {
    this.#fail = fail;
  }

  get probe(): Probe {
    return {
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

  #taken(index: Index): void {
    if (this.#requests > 0) return;
    const last = this.#last;
    this.#last = index;
    if (last === undefined) return;
    this.#fail(new Error(`A large state is saved again after only ${index - last} entries`));
  }
}
