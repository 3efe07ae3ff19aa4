/**
 * Counts what reads copy from memory. Thousands of reads may be confirmed together, and no answer
 * can be sent before all of them have run. So beyond a limit, the others must take turns.
 */

import type { Clock } from "@holdfast/replica";

export const BURST_BYTES_MAX: number = 8 << 20;

export class ReadBurst {
  readonly #clock: Clock;
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** It stays true until the next turn of the event loop. */
  get isFull(): boolean {
    return this.#bytes > BURST_BYTES_MAX;
  }

  add(bytes: number): void {
    if (this.isFull) return;
    this.#bytes += bytes;
    if (!this.isFull) return;
    this.#clock.soon(() => {
      this.#bytes = 0;
    });
  }
}
