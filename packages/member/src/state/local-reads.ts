/**
 * Remembers when the local copy was last read. Its readers often expect a write that was just
 * acknowledged, so the member then asks for each commit index, as it does for a watch.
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
