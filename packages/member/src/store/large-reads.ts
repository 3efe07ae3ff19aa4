/**
 * Lets the large responses that need the disk take turns.
 *
 * Most ranges are read in parts while they are sent. But a single key, a sorted range and a
 * transaction are read as a whole, so a burst of them could keep all small reads from the disk, and
 * a burst of sorts could exhaust the memory. Such a read first runs with a small limit. If it
 * exceeds that, it runs again in its turn.
 */

import { type CallOptions, gaveUp, settles } from "@holdfast/cluster/internal";
import type { Clock } from "@holdfast/replica";

/** A response that needs the disk may have this size without taking a turn. */
export const SMALL_READ_BYTES: number = 256 << 10;

/** More reads would only wait for the disk. With one, a huge range would block the rest. */
const RUNNING_MAX = 2;

export class LargeReads {
  readonly #clock: Clock;
  /** What lets each waiting read begin, oldest first. */
  readonly #waiting = new Set<() => void>();
  #running = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Ends like `read`. Rejects with `NotDone` if the call ends before its turn. */
  async run<T>(options: CallOptions, read: () => T | Promise<T>): Promise<T> {
    if (this.#running < RUNNING_MAX) this.#running++;
    else await this.#turn(options);
    try {
      return await read();
    } finally {
      const [next] = this.#waiting;
      if (next !== undefined && this.#waiting.delete(next)) next();
      else this.#running--;
    }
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
