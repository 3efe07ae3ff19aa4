/**
 * Lets the large responses that need the disk take turns.
 *
 * Most ranges are read in small parts while they are sent. But a large value, a sorted range and a
 * transaction are read as a whole, so a burst of them could exhaust the memory, and keep all small
 * reads from the disk. Such a read first runs with a small limit. If it exceeds that, it runs again
 * in its turn.
 *
 * The disk is often faster than the clients. A turn therefore also waits until most of the earlier
 * responses have been sent. Otherwise the server would break those off to make space.
 */

import { type CallOptions, gaveUp, pause, settles } from "@holdfast/library";
import type { Clock, Signal } from "@holdfast/replica";

/** A response that needs the disk may have this size without taking a turn. */
export const SMALL_READ_BYTES: number = 256 << 10;

/** More reads would only wait for the disk. With one, a huge range would block the rest. */
const RUNNING_MAX = 2;
/** A response delays other reads at most this long, because its client may never take it. */
const UNSENT_MS_MAX = 1000;

export class LargeReads {
  readonly #clock: Clock;
  /** What lets each waiting read begin, oldest first. */
  readonly #waiting = new Set<() => void>();
  readonly #unsentBytesMax: () => number;
  /** What wakes the reads that have their turn, and wait for responses to be sent. */
  readonly #blocked: (() => void)[] = [];
  #unsentBytes = 0;
  #running = 0;

  constructor(clock: Clock, unsentBytesMax: () => number = () => 0) {
    this.#unsentBytesMax = unsentBytesMax;
    this.#clock = clock;
  }

  /** Ends like `read`. Rejects with `NotDone` if the call ends before its turn. */
  async run<T>(options: CallOptions, read: () => T | Promise<T>): Promise<T> {
    if (this.#running < RUNNING_MAX) this.#running++;
    else await this.#turn(options);
    try {
      while (this.#unsentBytes > this.#unsentBytesMax()) {
        await new Promise<void>((wake) => this.#blocked.push(wake));
      }
      return await read();
    } finally {
      const [next] = this.#waiting;
      if (next !== undefined && this.#waiting.delete(next)) next();
      else this.#running--;
    }
  }

  /** Counts a response until `ended` fires. Call it before the end of the turn. */
  noteUnsent(bytes: number, ended: Signal | undefined): void {
    if (ended === undefined) return;
    this.#unsentBytes += bytes;
    void pause(this.#clock, UNSENT_MS_MAX, ended).then(() => {
      this.#unsentBytes -= bytes;
      for (const wake of this.#blocked.splice(0)) wake();
    });
  }

  async #turn(options: CallOptions): Promise<void> {
    let begin = (): void => {};
    const turn = new Promise<void>((resolve) => {
      begin = resolve;
    });
    this.#waiting.add(begin);
    await settles(this.#clock, turn, options);
    if (!this.#waiting.delete(begin)) return;
    throw gaveUp(options, "Too many large reads wait for the disk: try again, or ask for less");
  }
}
