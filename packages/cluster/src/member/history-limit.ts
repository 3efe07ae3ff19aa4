/**
 * Keeps the history of the store within a limit: the leader compacts it. Otherwise a cluster that
 * no client ever compacts would run out of memory.
 */

import type { Store } from "@holdfast/kv";

const HISTORY_BYTES_MAX = 256e6;
const HISTORY_BYTES_MIN = 6e6;
const QUOTA_SHARE = 1 / 4;

/** The default limit, in bytes. It is also how far a watch may fall behind in a burst of writes. */
export function historyBytesFor(quotaBytes: number): number {
  return Math.max(Math.min(quotaBytes * QUOTA_SHARE, HISTORY_BYTES_MAX), HISTORY_BYTES_MIN);
}

export class HistoryLimit {
  /** Has the leader compact the store. If it fails, the next check leads to another attempt. */
  compact: ((revision: number) => Promise<unknown>) | undefined;
  readonly #store: Store;
  readonly #bytesMax: () => number;
  #isCompacting = false;

  constructor(store: Store, bytesMax: () => number) {
    this.#store = store;
    this.#bytesMax = bytesMax;
  }

  /** Call this often, such as for each command. */
  check(): void {
    const { compact } = this;
    if (compact === undefined || this.#isCompacting) return;
    const bytesMax = this.#bytesMax();
    if (this.#store.historyBytes <= bytesMax) return;
    // Half of it, so that the next compaction is not due at once.
    const revision = this.#store.compactionLeaving(bytesMax / 2);
    if (revision === undefined) return;
    this.#isCompacting = true;
    const end = (): void => {
      this.#isCompacting = false;
    };
    compact(revision).then(end, end);
  }
}
