/**
 * Keeps the history of the store within a limit: the leader compacts it. Otherwise a cluster that
 * no client ever compacts would run out of memory.
 */

import type { Store } from "@holdfast/kv";

export class HistoryLimit {
  readonly #store: Store;
  readonly #bytesMaxFor: (dataBytes: number) => number;
  readonly #onCompacted: (revision: number, bytesMax: number) => void;
  #isCompacting = false;
  /** The most data since the last compaction, so that a large deletion doesn't cause the next. */
  #dataBytes = 0;
  #compactedRevision = 0;
  /** The limit when it was last computed. More data never lowers it. */
  #bytesMax = 0;

  constructor(
    store: Store,
    bytesMaxFor: (dataBytes: number) => number,
    onCompacted: (revision: number, bytesMax: number) => void,
  ) {
    this.#store = store;
    this.#bytesMaxFor = bytesMaxFor;
    this.#onCompacted = onCompacted;
  }

  /** Call this when the limit may have fallen. */
  forget(): void {
    this.#bytesMax = 0;
  }

  /**
   * Call this before each command. `compact` is undefined while the log is replayed, and resolves
   * with whether it has compacted. If it fails, the next check leads to another attempt.
   */
  check(compact: ((revision: number) => Promise<boolean>) | undefined): void {
    const { compactedRevision } = this.#store;
    const { dataBytes, historyBytes } = this.#store.sizes;
    const isSameHistory = compactedRevision === this.#compactedRevision;
    this.#dataBytes = isSameHistory ? Math.max(this.#dataBytes, dataBytes) : dataBytes;
    this.#compactedRevision = compactedRevision;
    if (!isSameHistory) this.forget();
    if (historyBytes <= this.#bytesMax || compact === undefined || this.#isCompacting) return;
    const bytesMax = this.#bytesMaxFor(this.#dataBytes);
    this.#bytesMax = bytesMax;
    if (historyBytes <= bytesMax) return;
    // Half of it, so that the next compaction is not due at once.
    const revision = this.#store.compactionLeaving(bytesMax / 2);
    if (revision === undefined) return;
    this.#isCompacting = true;
    const end = (isDone: boolean): void => {
      this.#isCompacting = false;
      if (isDone) this.#onCompacted(revision, bytesMax);
    };
    compact(revision).then(end, () => end(false));
  }
}
