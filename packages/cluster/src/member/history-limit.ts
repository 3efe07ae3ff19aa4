/**
 * Keeps the history of the store within a limit: the leader compacts it. Otherwise a cluster that
 * no client ever compacts would run out of memory.
 */

import type { Store } from "@holdfast/kv";

/** Without an option, the history may be as large as the data, within these bounds. */
const HISTORY_BYTES_MIN = 6e6;
const HISTORY_BYTES_MAX = 256e6;
const QUOTA_SHARE = 1 / 4;

/** The default limit of the history, in bytes. */
export function historyBytesFor(dataBytes: number, quotaBytes: number): number {
  const bytes = Math.min(dataBytes, quotaBytes * QUOTA_SHARE, HISTORY_BYTES_MAX);
  return Math.max(bytes, HISTORY_BYTES_MIN);
}

export class HistoryLimit {
  /** Has the leader compact the store. If it fails, the next check leads to another attempt. */
  compact: ((revision: number) => Promise<unknown>) | undefined;
  readonly #store: Store;
  readonly #bytesMaxFor: (dataBytes: number) => number;
  #isCompacting = false;
  /** The most data since this compaction, so that watches get to see a large deletion. */
  #dataBytes = 0;
  #compactedRevision = 0;

  constructor(store: Store, bytesMaxFor: (dataBytes: number) => number) {
    this.#store = store;
    this.#bytesMaxFor = bytesMaxFor;
  }

  /** Call this before each command. */
  check(): void {
    const { compact } = this;
    const { dataBytes, historyBytes, compactedRevision } = this.#store;
    const isSameHistory = compactedRevision === this.#compactedRevision;
    this.#dataBytes = isSameHistory ? Math.max(this.#dataBytes, dataBytes) : dataBytes;
    this.#compactedRevision = compactedRevision;
    if (compact === undefined || this.#isCompacting) return;
    const bytesMax = this.#bytesMaxFor(this.#dataBytes);
    if (historyBytes <= bytesMax) return;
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
