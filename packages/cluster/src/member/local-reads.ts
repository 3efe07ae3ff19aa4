/**
 * Remembers that the local copy was read. It may be old, but those who read it often expect a write
 * that was just acknowledged, so such a member follows as closely as one with a watch.
 */

import type { Clock } from "@holdfast/replica";

const RECENT_MS = 60_000;

export class LocalReads {
  readonly #clock: Clock;
  #lastAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get areRecent(): boolean {
    return this.#clock.now() < this.#lastAt + RECENT_MS;
  }

  note(): void {
    this.#lastAt = this.#clock.now();
  }
}
