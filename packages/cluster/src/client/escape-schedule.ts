/**
 * Which member a client tries next, while its own member doesn't get its calls done. A round tries
 * each candidate once. Rounds back off even if they succeed, because in an overloaded cluster the
 * next member may soon be no better, and each move sends the open calls again.
 */

import type { Clock } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica/internal";

const PAUSE_MS = 1000;
const PAUSE_MS_MAX = 16_000;

export class EscapeSchedule {
  readonly #clock: Clock;
  readonly #backoff: Backoff;
  #round: string[] = [];
  #nextRoundAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#backoff = new Backoff(clock, PAUSE_MS, PAUSE_MS_MAX);
  }

  /** The address to dial now, if any. `candidates` lists those of a new round, the best first. */
  next(candidates: () => readonly string[]): string | undefined {
    const now = this.#clock.now();
    if (this.#round.length === 0 && now >= this.#nextRoundAt) {
      if (now >= this.#nextRoundAt + 2 * PAUSE_MS_MAX) this.#backoff.reset();
      this.#nextRoundAt = now + this.#backoff.next();
      this.#round = [...new Set(candidates())];
    }
    return this.#round.shift();
  }

  /** The client has another member, or news from its member, so the candidates are outdated. */
  endRound(): void {
    this.#round = [];
  }
}
