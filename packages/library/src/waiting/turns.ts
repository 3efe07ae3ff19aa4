/** Splits long work into slices, so that other events are handled between them. */

import type { Clock } from "@holdfast/replica";
import { STEP_ITEMS, type Steps } from "./steps.ts";

/** Other events are handled after this time, even if more slices are queued. */
const TURN_MS = 1;

export class Turns {
  readonly clock: Clock;
  readonly #queue: (() => void)[] = [];
  #isDue = false;
  #items = 0;
  #pause: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Runs a slice after those already queued. It should take well below a millisecond. */
  run<T>(slice: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.schedule(() => {
        try {
          resolve(slice());
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  /** Runs the first step at once, and the others in later turns. */
  async finish<T>(steps: Steps<T>): Promise<T> {
    let step = steps.next();
    while (!step.done) step = await this.run(() => steps.next());
    return step.value;
  }

  /**
   * Counts an item that is handed to a program. Its `for await` wouldn't let any event in while
   * there are items, so after many of them all callers get a promise to wait for.
   */
  pace(): Promise<void> | undefined {
    if (++this.#items < STEP_ITEMS) return undefined;
    this.#pause ??= this.run(() => {
      this.#items = 0;
      this.#pause = undefined;
    });
    return this.#pause;
  }

  /** Like `run`, for a slice that returns nothing and never throws. */
  schedule(slice: () => void): void {
    this.#queue.push(slice);
    if (this.#isDue) return;
    this.#isDue = true;
    this.clock.soon(() => this.#runSlices());
  }

  #runSlices(): void {
    const endsAt = this.clock.now() + TURN_MS;
    let done = 0;
    do this.#queue[done++]?.();
    while (done < this.#queue.length && this.clock.now() < endsAt);
    this.#queue.splice(0, done);
    this.#isDue = this.#queue.length > 0;
    if (this.#isDue) this.clock.soon(() => this.#runSlices());
  }
}
