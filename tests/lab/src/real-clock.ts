/** The `Clock` port in real time, for `--real`. */

import { performance } from "node:perf_hooks";
import type { Timer } from "@holdfast/replica";
import type { SleepingClock } from "@holdfast/virtual";

export class RealClock implements SleepingClock {
  now(): number {
    return performance.now();
  }

  setTimer(delayMs: number, run: () => void): Timer {
    const timer = setTimeout(run, delayMs);
    return { cancel: (): void => clearTimeout(timer) };
  }

  /**
   * Waits for the next turn of the event loop. A timer of 0 ms would add a millisecond to every
   * call.
   */
  soon(run: () => void): void {
    setImmediate(run);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      setTimeout(resolve, ms);
    });
  }
}
