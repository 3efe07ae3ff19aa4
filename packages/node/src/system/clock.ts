/** The Clock port on Node: monotonic time, `setTimeout` for timers, `setImmediate` for `soon`. */

import { performance } from "node:perf_hooks";
import type { Clock, Timer } from "@holdfast/replica";

/** Node fires timers with a longer delay at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** The system clock. Timers keep the process alive until they fire or are canceled. */
export function systemClock(): Clock {
  return { now: () => performance.now(), setTimer, soon };
}

/** Like `systemClock`, but its timers don't keep the process alive. */
export function backgroundClock(): Clock {
  return { ...systemClock(), setTimer: (delayMs, run) => new SystemTimer(delayMs, run, true) };
}

/** `soon` runs after the data that the event loop has already read from sockets in this round. */
function soon(run: () => void): void {
  setImmediate(run);
}

function setTimer(delayMs: number, run: () => void): Timer {
  return new SystemTimer(delayMs, run, false);
}

class SystemTimer implements Timer {
  private readonly run: () => void;
  private readonly isBackground: boolean;
  private handle: NodeJS.Timeout | undefined;

  constructor(delayMs: number, run: () => void, isBackground: boolean) {
    this.run = run;
    this.isBackground = isBackground;
    // Round up, as Node drops fractions. An infinite delay waits in steps, forever.
    this.wait(Math.max(0, Math.ceil(delayMs)));
  }

  cancel(): void {
    clearTimeout(this.handle);
    this.handle = undefined;
  }

  private wait(leftMs: number): void {
    if (leftMs > TIMEOUT_MS_MAX) {
      this.handle = setTimeout(() => this.wait(leftMs - TIMEOUT_MS_MAX), TIMEOUT_MS_MAX);
    } else {
      this.handle = setTimeout(this.run, leftMs);
    }
    if (this.isBackground) this.handle.unref();
  }
}
