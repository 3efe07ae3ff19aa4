/** Frees the empty slabs that a store keeps for its next writes, once no more writes come. */

import type { Store } from "@holdfast/kv";

const QUIET_MS = 10_000;

export class SpareSlabs {
  readonly #store: Store;
  #revision = 0;
  #freeAt = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Call this soon after each command. Returns when to call it again. */
  look(now: number): number {
    const { revision, spareSlabs, hasPacks } = this.#store;
    if (revision !== this.#revision) [this.#revision, this.#freeAt] = [revision, now + QUIET_MS];
    if (now >= this.#freeAt) spareSlabs.freeSpares();
    // The checkpoint that follows the last write may still leave spares.
    else if (spareSlabs.hasSpares || hasPacks) return this.#freeAt;
    return Number.POSITIVE_INFINITY;
  }
}
