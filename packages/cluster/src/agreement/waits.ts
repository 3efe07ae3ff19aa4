/** Waits of a member that all end when it is closed. */

import type { Clock, Signal } from "@holdfast/replica";
import { StopSignal } from "../client/stop-signal.ts";

export class Waits {
  readonly stopped: StopSignal = new StopSignal();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves after `ms`, when the signal fires, or when `work` settles: whichever comes first. */
  for(ms: number, signal?: Signal, work?: Promise<unknown>): Promise<void> {
    const { stopped } = this;
    if (stopped.aborted || signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        timer?.cancel();
        signal?.removeEventListener("abort", end);
        stopped.removeEventListener("abort", end);
        resolve();
      };
      const timer = Number.isFinite(ms) ? this.#clock.setTimer(Math.max(0, ms), end) : undefined;
      signal?.addEventListener("abort", end);
      stopped.addEventListener("abort", end);
      work?.then(end, end);
    });
  }
}
