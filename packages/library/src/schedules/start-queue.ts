/** Limits how many schedules of a process are starting a run, or another step, at once. */

import type { Clock } from "@holdfast/replica";

/**
 * Holds its place until it resolves, or until it calls `free`. Never rejects. `queuedMs` is how
 * long it has waited while others were starting, and so leaves out an outage.
 */
export type Start = (free: () => void, queuedMs: number) => Promise<void>;

/** Enough to fill the batches of the log, and few enough for a member on a tenth of a core. */
export const STARTING_MAX = 100;
/** If nothing starts for this long while some wait, the cluster doesn't answer. */
const STALL_MS = 5000;

export class StartQueue {
  readonly #clock: Clock;
  readonly #draw: () => number;
  /** Those that are served now, and those that have come since. The latter can't overtake. */
  #batch: { readonly start: Start; readonly addedAt: number }[] = [];
  #later: { readonly start: Start; readonly addedAt: number }[] = [];
  #running = 0;
  #startedAt = Number.NEGATIVE_INFINITY;
  #movingSince = 0;

  /** `draw` returns a random number from 0 to 1. */
  constructor(clock: Clock, draw: () => number) {
    this.#clock = clock;
    this.#draw = draw;
  }

  add(start: Start): void {
    this.#later.push({ start, addedAt: this.#clock.now() });
    this.#startNext();
  }

  #startNext(): void {
    if (this.#running >= STARTING_MAX) return;
    if (this.#batch.length === 0) [this.#batch, this.#later] = [this.#later, []];
    const last = this.#batch.pop();
    if (last === undefined) return;
    // In random order, as processes that went through the same list would collide on each item.
    const at = Math.floor(this.#draw() * (this.#batch.length + 1));
    const { start, addedAt } = this.#batch[at] ?? last;
    if (at < this.#batch.length) this.#batch[at] = last;
    const now = this.#clock.now();
    if (now - this.#startedAt > STALL_MS) this.#movingSince = now;
    this.#startedAt = now;
    this.#running++;
    let isFreed = false;
    const free = (): void => {
      if (isFreed) return;
      isFreed = true;
      // In a later turn, or thousands of steps that need no answer would block the event loop.
      this.#clock.soon(() => {
        this.#running--;
        this.#startNext();
      });
    };
    void start(free, now - Math.max(addedAt, this.#movingSince)).then(free);
  }
}
