/**
 * Remembers which entries belong to which term. So a node that gets a snapshot instead of entries
 * still knows which of its entries were committed (§5.3).
 */

import type { Index, Term } from "@holdfast/raft";
import type { Position } from "../basics/machine.ts";

/** More terms than a cluster has while a caller waits for a command. */
const TERMS_MAX = 1000;

export class TermStarts {
  /** The first committed entry of each of the latest terms, oldest first. */
  #starts: Position[];

  constructor(starts: readonly Position[] = []) {
    this.#starts = [...starts];
  }

  /** Those up to `index`. */
  upTo(last: Index): readonly Position[] {
    return this.#starts.filter(({ index }) => index <= last);
  }

  /** Notes an applied entry. They come in order. */
  note({ index, term }: Position): void {
    if (term === this.#starts.at(-1)?.term) return;
    this.#starts.push({ index, term });
    if (this.#starts.length > TERMS_MAX) this.#starts.shift();
  }

  /** The term of the committed entry at `index`, which was applied; undefined if it's too old. */
  termAt(index: Index): Term | undefined {
    return this.#starts.findLast((start) => start.index <= index)?.term;
  }
}
