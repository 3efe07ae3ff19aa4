/**
 * Wakes quiet watches after other keys have changed, so that they can report how far they are. A
 * client that loses its member then needs no old history. An idle store has no timer.
 */

import type { Store, Watch } from "@holdfast/kv";
import type { Clock, Timer } from "@holdfast/replica";

const PROGRESS_MS = 500;
/** Each report is a packet, and thousands a second would be all that a slow member does. */
const MS_PER_WATCH = 25;
const PROGRESS_MS_MAX = 5000;
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

export class Progress {
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #listeners = new Set<() => void>();
  #watch: Watch | undefined;
  #timer: Timer | undefined;

  constructor(store: Store, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /**
   * Calls `wake` within half a second of each change, or up to five if there are many listeners.
   * Returns what ends that.
   */
  listen(wake: () => void): () => void {
    if (this.#listeners.size === 0) this.#arm();
    this.#listeners.add(wake);
    return () => {
      if (!this.#listeners.delete(wake) || this.#listeners.size > 0) return;
      this.#timer?.cancel();
      this.#watch?.close();
    };
  }

  /** A watch that isn't read reports only its first change. */
  #arm(): void {
    const watch = this.#store.watch(ALL_KEYS, () => {
      // While it is open, it keeps the history. It can't be closed during this call.
      void Promise.resolve().then(() => watch.close());
      const spacedMs = Math.min(MS_PER_WATCH * this.#listeners.size, PROGRESS_MS_MAX);
      this.#timer = this.#clock.setTimer(Math.max(PROGRESS_MS, spacedMs), () => {
        this.#arm();
        for (const wake of this.#listeners) wake();
      });
    });
    this.#watch = watch;
  }
}
