/**
 * A token bucket for frames that make work without bringing a call forward. A client that exceeds
 * it is slowed down, not disconnected, so an honest one never loses a call to it.
 */

import { ConnectionError, ENHANCE_YOUR_CALM } from "./frames.ts";

/** Enough to cancel all streams of a connection at once. */
const TOKENS_MAX = 20_000;
const TOKENS_PER_MS = 5;

/** More than one chunk can cost, unless it has many frames that each touch all streams. */
const DEBT_MAX = 20_000;

export class Credit {
  #tokens = TOKENS_MAX;
  #filledAt: number;

  constructor(now: number) {
    this.#filledAt = now;
  }

  /** How long nothing should be read from the client. */
  get restMs(): number {
    return this.#tokens < 0 ? Math.ceil(-this.#tokens / TOKENS_PER_MS) : 0;
  }

  refill(now: number): void {
    this.earn((now - this.#filledAt) * TOKENS_PER_MS);
    this.#filledAt = now;
  }

  earn(tokens: number): void {
    this.#tokens = Math.min(TOKENS_MAX, this.#tokens + tokens);
  }

  /** Throws `ConnectionError`. */
  spend(tokens = 1): void {
    this.#tokens -= tokens;
    if (this.#tokens < -DEBT_MAX)
      throw new ConnectionError(ENHANCE_YOUR_CALM, "Too many frames are useless");
  }
}
