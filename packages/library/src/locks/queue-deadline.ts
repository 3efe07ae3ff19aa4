/** The two time limits of a call that queues for a name: for the cluster, and for other holders. */

import type { Clock } from "@holdfast/replica";
import { Deadline } from "../waiting/deadline.ts";

/** The cluster gets this long to answer, even if the caller waits less for other holders. */
const ANSWER_MS_MIN = 1000;

/**
 * `timeoutMs` is for the answers of the cluster. Once the call waits for another holder, which may
 * take any time, only `waitMs` limits them (locks-11).
 */
export class QueueDeadline extends Deadline {
  /** False if the call must not enter a queue. */
  readonly canWait: boolean;
  hasWaited = false;
  readonly #defaultMs: () => number;
  readonly #waitEndsAt: number;

  constructor(clock: Clock, defaultMs: () => number, waitMs: number = Number.POSITIVE_INFINITY) {
    super(clock, {});
    this.canWait = waitMs > 0;
    this.#defaultMs = defaultMs;
    this.#waitEndsAt = clock.now() + waitMs;
    this.restart();
  }

  /** What is left for other holders. */
  get waitMs(): number {
    return Math.max(0, this.#waitEndsAt - this.clock.now());
  }

  /** Counts the time for answers from `at`, as far as `waitMs` allows. */
  extend(at: number): void {
    if (!Number.isFinite(at)) return;
    const limit = this.canWait ? this.#waitEndsAt : Number.POSITIVE_INFINITY;
    this.endsAt = Math.max(this.endsAt, Math.min(at + this.#defaultMs(), limit));
  }

  beginWait(): void {
    this.hasWaited = true;
    this.endsAt = this.#waitEndsAt;
  }

  restart(): void {
    const limitMs = this.canWait ? Math.max(this.waitMs, ANSWER_MS_MIN) : Number.POSITIVE_INFINITY;
    this.endsAt =
      this.clock.now() + (this.hasWaited ? limitMs : Math.min(this.#defaultMs(), limitMs));
  }
}
