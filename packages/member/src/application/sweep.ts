/** Visits each item of a set after each change, round robin, within a share of the time. */

import type { Clock, Timer } from "@holdfast/replica";
import { TimeShare } from "./time-share.ts";

/** Other work gets a turn after this time. */
const TURN_MS = 2;
/** After a shorter wait, the timer would cost about as much as the visits. */
const WAIT_MS_MIN = 10;

/** Returns the ms of work that follow from it, or "free" if it doesn't count. Never throws. */
type Visit<T> = (item: T) => number | "free";

export class Sweep<T> {
  readonly #clock: Clock;
  readonly #share: TimeShare;
  readonly #visit: Visit<T>;
  /** In the order of their next visits. */
  readonly #items = new Set<T>();
  /** At most this many items, from the first on, still need a visit. */
  #left = 0;
  #isQueued = false;
  #timer: Timer | undefined;

  constructor(clock: Clock, burstMs: number, visit: Visit<T>) {
    this.#clock = clock;
    this.#share = new TimeShare(clock, burstMs);
    this.#visit = visit;
  }

  add(item: T): void {
    this.#items.add(item);
  }

  delete(item: T): void {
    this.#items.delete(item);
    if (this.#items.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Every item gets a visit after this turn. Changes that follow each other closely share one. */
  request(): void {
    this.#left = this.#items.size;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#left === 0 || this.#isQueued || this.#timer !== undefined) return;
    const { waitMs } = this.#share;
    this.#isQueued = waitMs === 0;
    if (this.#isQueued) this.#clock.soon(this.#run);
    else this.#timer = this.#clock.setTimer(Math.max(waitMs, WAIT_MS_MIN), this.#run);
  }

  readonly #run = (): void => {
    let now = this.#clock.now();
    const endsAt = now + TURN_MS;
    this.#isQueued = false;
    this.#timer = undefined;
    for (const item of this.#items) {
      this.#items.delete(item);
      this.#items.add(item);
      const laterMs = this.#visit(item);
      now = laterMs === "free" ? this.#clock.now() : this.#share.charge(now, laterMs);
      if (--this.#left <= 0 || this.#share.waitMs > 0 || now >= endsAt) break;
    }
    this.#left = Math.max(0, Math.min(this.#left, this.#items.size));
    this.#schedule();
  };
}
