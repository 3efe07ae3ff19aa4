/**
 * Keeps the log in proportion to the data: an input of the replica's schedule of snapshots. The log
 * since the newest snapshot is in memory, and the replica's own intervals suit large states.
 */

import type { Store } from "@holdfast/kv";
import type { LogLimit } from "@holdfast/replica";

/** Less log than this isn't worth a snapshot. */
export const LOG_BYTES_MIN: number = 2 << 20;
/**
 * A snapshot has the history too, but up to this size that doesn't put it off: it is saved quickly,
 * and with the garbage that V8 allows, the log takes several times its size in memory.
 */
const SMALL_STORE_BYTES = 8 << 20;
/** Checkpoints are cheap at any size, but followers that were away need some log to catch up. */
export const PACKED_LOG_BYTES: number = 8 << 20;
/** Commands wait while the application's state is saved, so its bytes put a snapshot off longer. */
const STATE_WEIGHT = 4;

interface Packer {
  readonly store: {
    readonly sizes: Pick<Store["sizes"], "dataBytes" | "snapshotBytes" | "packedBytes">;
  };
  /** Whether the next snapshot is a checkpoint. */
  readonly isPacking: boolean;
}

export class DataLogLimit implements LogLimit {
  readonly entriesMax: number;
  readonly #machine: Packer;
  /** About the store's part of the last snapshot. */
  #storeBytes = 0;

  constructor(machine: Packer, entriesMax: number = Number.POSITIVE_INFINITY) {
    this.#machine = machine;
    this.entriesMax = entriesMax;
  }

  bytesMax(newestBytes: number): number {
    const { dataBytes, snapshotBytes, packedBytes } = this.#machine.store.sizes;
    const stateBytes = Math.max(0, newestBytes - (packedBytes || this.#storeBytes));
    const plainBytes = snapshotBytes > SMALL_STORE_BYTES ? snapshotBytes : dataBytes;
    const storeBytes = this.#machine.isPacking
      ? Math.min(plainBytes, PACKED_LOG_BYTES)
      : plainBytes;
    return Math.max(storeBytes + STATE_WEIGHT * stateBytes, LOG_BYTES_MIN);
  }

  /** Call this when a snapshot is being taken, or one was restored. */
  noteSnapshot(): void {
    this.#storeBytes = this.#machine.store.sizes.snapshotBytes;
  }
}
