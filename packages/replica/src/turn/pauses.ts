/** The pauses of callers between two tries. None outlasts its call or the replica. */

import type { Signal } from "../basics/machine.ts";
import type { Clock } from "../ports.ts";

export class Pauses {
  readonly #clock: Pick<Clock, "setTimer">;
  /** Each of these ends one pause. */
  readonly #ends = new Set<() => void>();
  #hasEnded = false;

  constructor(clock: Pick<Clock, "setTimer">) {
    this.#clock = clock;
  }

  /** Resolves after `forMs`, when the signal fires, or at `end`. */
  wait(forMs: number, signal: Signal | undefined): Promise<void> {
    if (this.#hasEnded || signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal?.removeEventListener("abort", end);
        this.#ends.delete(end);
        resolve();
      };
      const timer = this.#clock.setTimer(forMs, end);
      signal?.addEventListener("abort", end);
      this.#ends.add(end);
    });
  }

  /** Ends all pauses, also later ones. */
  end(): void {
    this.#hasEnded = true;
    for (const end of this.#ends) end();
  }
}
