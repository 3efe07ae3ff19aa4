/**
 * Where the syncs of a disk run: on a background thread, or on the main thread while they are
 * short.
 */

import { performance } from "node:perf_hooks";
import type { FileSystem } from "./file-system.ts";

/** Larger writes come from many clients: while they are synced, the next batch can form. */
const SMALL_BYTES = 4096;
/** Syncs run on the main thread while a typical one takes less than this. */
const SHORT_MS = 1;
/** By how much one sync changes what counts as typical. */
const STEP = 1.1;
/** A disk that has blocked the main thread for this long never does it again. */
const BLOCKED_MS_MAX = 100;

/**
 * A background sync costs two thread switches, which can take longer than the sync itself. One
 * client that waits for each of its writes is served faster from the main thread. The price is
 * that a sync which hangs unexpectedly blocks the process once.
 */
export class DataSyncs {
  readonly #fs: Pick<FileSystem, "syncData" | "syncDataNow">;
  readonly #now: () => number;
  readonly #onSync: (tookMs: number) => void;
  /** Half of the recent syncs took longer. The mean would follow each pause of the process. */
  #typicalMs = 10 * SHORT_MS;
  #hasBlocked = false;

  constructor(
    fs: Pick<FileSystem, "syncData" | "syncDataNow">,
    now: () => number = () => performance.now(),
    onSync: (tookMs: number) => void = () => {},
  ) {
    this.#fs = fs;
    this.#now = now;
    this.#onSync = onSync;
  }

  /** Makes a file durable, of which `unsyncedBytes` were written since its last sync. */
  async run(fd: number, unsyncedBytes: number): Promise<void> {
    const mayBlock = !this.#hasBlocked && this.#typicalMs < SHORT_MS;
    const startedAt = this.#now();
    if (mayBlock && unsyncedBytes <= SMALL_BYTES) {
      const synced = this.#fs.syncDataNow(fd);
      this.#hasBlocked = this.#now() - startedAt > BLOCKED_MS_MAX;
      if (synced !== undefined) await synced;
    } else {
      await this.#fs.syncData(fd);
    }
    const tookMs = this.#now() - startedAt;
    this.#onSync(tookMs);
    const typicalMs = this.#typicalMs * (tookMs > this.#typicalMs ? STEP : 1 / STEP);
    // Not too low, so that a few slow syncs are enough to leave the main thread.
    this.#typicalMs = Math.max(SHORT_MS / 2, typicalMs);
  }
}
