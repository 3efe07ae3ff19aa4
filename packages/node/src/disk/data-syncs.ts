/**
 * Where the syncs of a disk run: on a background thread, or on the main thread while they are
 * short.
 */

import { systemClock } from "../system/clock.ts";
import type { FileSystem } from "./file-system.ts";

/** Larger writes come from many clients: while they are synced, the next batch can form. */
const SMALL_BYTES = 4096;
/** Syncs run on the main thread while most of them take less than this. */
const SHORT_MS = 1;
/** The time of a background sync includes two thread switches, and a wait for the event loop. */
const SHORT_IN_BACKGROUND_MS = 2;
/** After a change in the disk's speed, at most this many syncs run on the wrong thread. */
const SCORE_MAX = 8;
/** A sync that takes longer than this is a stall. */
const STALL_MS = 100;
/** After a stall, syncs stay in the background this many times as long as all stalls blocked. */
const BACKOFF_FACTOR = 100;
const BACKOFF_MS_MAX = 3_600_000;

/**
 * A background sync costs two thread switches, which can take longer than the sync itself. One
 * client that waits for each of its writes is served faster from the main thread. The price is
 * that a sync which hangs unexpectedly blocks the process. So a disk must first prove fast in the
 * background, and after it has blocked the process, it must go without a stall for a while.
 */
export class DataSyncs {
  readonly #fs: Pick<FileSystem, "syncData" | "syncDataNow">;
  readonly #now: () => number;
  readonly #onSync: (tookMs: number) => void;
  /** By how many the recent short syncs outnumber the slow ones. */
  #score = 0;
  /** Grows with each stall on the main thread. */
  #backoffMs = 0;
  #stalledAt = Number.NEGATIVE_INFINITY;

  constructor(
    fs: Pick<FileSystem, "syncData" | "syncDataNow">,
    now: () => number = systemClock().now,
    onSync: (tookMs: number) => void = () => {},
  ) {
    this.#fs = fs;
    this.#now = now;
    this.#onSync = onSync;
  }

  /** Makes a file durable, of which `unsyncedBytes` were written since its last sync. */
  async run(fd: number, unsyncedBytes: number): Promise<void> {
    const isSmall = unsyncedBytes <= SMALL_BYTES;
    const startedAt = this.#now();
    let shortMs = SHORT_MS;
    if (isSmall && this.#score > 0 && startedAt >= this.#stalledAt + this.#backoffMs) {
      const synced = this.#fs.syncDataNow(fd);
      const blockedMs = this.#now() - startedAt;
      if (blockedMs > STALL_MS) {
        this.#backoffMs = Math.min(BACKOFF_MS_MAX, this.#backoffMs + BACKOFF_FACTOR * blockedMs);
        this.#stalledAt = startedAt + blockedMs;
      }
      if (synced !== undefined) await synced;
    } else {
      shortMs = SHORT_IN_BACKGROUND_MS;
      await this.#fs.syncData(fd);
    }
    const tookMs = this.#now() - startedAt;
    this.#onSync(tookMs);
    if (isSmall && tookMs > STALL_MS) this.#stalledAt = startedAt + tookMs;
    if (tookMs < shortMs) {
      // With nothing to write, a sync is short on any disk.
      if (unsyncedBytes > 0) this.#score = Math.min(SCORE_MAX, this.#score + 1);
    } else if (isSmall || this.#score > 0) {
      // A large write is slow on any disk, so it only demands a new proof.
      this.#score = Math.max(-SCORE_MAX, this.#score - 1);
    }
  }
}
