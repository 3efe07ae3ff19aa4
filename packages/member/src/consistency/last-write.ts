/**
 * Where in the log a caller has last written. When two clusters with a common past meet, this shows
 * which of them has writes that the other lacks. The length of the log doesn't show that, and nor
 * does the revision: an idle cluster also elects leaders, runs timers and ends leases.
 */

import type { Index, Term } from "@holdfast/raft";

export interface Point {
  readonly index: Index;
  readonly term: Term;
}

export type SavedWrite = readonly [index: Index, term: Term, isExact: boolean, originTerm: Term];

export class LastWrite {
  /** The term of the last entry that a restore has taken; undefined if no restore is known. */
  originTerm: Term | undefined;
  #index: Index = 0;
  #term: Term = 0;
  /** False if the entry is only that of a snapshot, so that the write may be earlier. */
  #isExact = true;

  /** Only the snapshots of a restored cluster keep it, because only there does a rule need it. */
  get saved(): SavedWrite | undefined {
    const { originTerm } = this;
    if (originTerm === undefined) return undefined;
    return [this.#index, this.#term, this.#isExact, originTerm];
  }

  restore(saved: SavedWrite): void {
    [this.#index, this.#term, this.#isExact, this.originTerm] = saved;
  }

  note({ index, term }: Point, isExact = true): void {
    this.#index = index;
    this.#term = term;
    this.#isExact = isExact;
  }

  /**
   * Undefined if a snapshot hides the answer. The term counts because `recover` keeps entries that
   * weren't committed, whose indexes the old cluster may have used again.
   */
  isAfter({ index, term }: Point): boolean | undefined {
    if (this.#index <= index && this.#term <= term) return false;
    return this.#isExact ? true : undefined;
  }
}
