/** How well a client's member has served it lately, which decides how urgent a move is. */

import type { Clock } from "@holdfast/replica";

/** A call that its caller gives up sooner doesn't count against the member. */
const WAITED_MS_MIN = 250;
/** Calls are failing once their callers have waited this long in vain, all together. */
const WASTED_MS_MAX = 1000;
const FORGOTTEN_MS = 10_000;
/** How long calls may be stuck at a member that is behind, and how long watches. */
const CALLS_STUCK_MS = 5000;
const WATCHES_STUCK_MS = 30_000;

export class ServiceRecord {
  readonly #clock: Clock;
  #wastedMs = 0;
  #abandonedAt = Number.NEGATIVE_INFINITY;
  #itemAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get areCallsFailing(): boolean {
    return this.#wastedMs >= WASTED_MS_MAX && this.#clock.now() < this.#abandonedAt + FORGOTTEN_MS;
  }

  /** A caller has stopped waiting for a call that was sent at this time. */
  noteAbandoned(sentAt: number): void {
    const now = this.#clock.now();
    if (now - sentAt < WAITED_MS_MIN) return;
    if (now >= this.#abandonedAt + FORGOTTEN_MS) this.#wastedMs = 0;
    this.#wastedMs += now - sentAt;
    this.#abandonedAt = now;
  }

  /** A watch has got an answer. */
  noteItem(): void {
    this.#itemAt = this.#clock.now();
  }

  /**
   * Whether to leave a member that has been behind for this long, even if that ends a watch whose
   * history the other members have compacted. The oldest open call was sent at `oldestSentAt`.
   */
  mustLeave(behindMs: number, oldestSentAt: number): boolean {
    const now = this.#clock.now();
    const areCallsStuck = this.areCallsFailing || now - oldestSentAt >= CALLS_STUCK_MS;
    if (areCallsStuck && behindMs >= CALLS_STUCK_MS) return true;
    return Math.min(behindMs, now - this.#itemAt) >= WATCHES_STUCK_MS;
  }
}
