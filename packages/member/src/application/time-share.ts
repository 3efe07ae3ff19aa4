/** Limits a kind of work to a share of the time, as a token bucket of milliseconds. */

import type { Clock } from "@holdfast/replica";

const SHARE = 0.1;
/** The process may be suspended in the middle of the work, and that must not cause a long wait. */
const CHARGE_MS_MAX = 200;

export class TimeShare {
  readonly #clock: Clock;
  readonly #burstMs: number;
  /** When the bucket is full again. */
  #fullAt = Number.NEGATIVE_INFINITY;

  /** After a quiet time, work of `burstMs` runs without a wait. */
  constructor(clock: Clock, burstMs: number) {
    this.#clock = clock;
    this.#burstMs = burstMs;
  }

  /** The time until more work may run; 0 if it may run now. */
  get waitMs(): number {
    return Math.max(0, this.#fullAt - this.#burstMs / SHARE - this.#clock.now());
  }

  /** Counts the work from `beganAt` on, and `laterMs` that follow from it. Returns the time. */
  charge(beganAt: number, laterMs = 0): number {
    const now = this.#clock.now();
    const workMs = Math.min(now - beganAt + laterMs, CHARGE_MS_MAX);
    this.#fullAt = Math.max(this.#fullAt, beganAt) + workMs / SHARE;
    return now;
  }
}
