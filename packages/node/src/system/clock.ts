/**
 * The Clock port on Node: monotonic time, `setTimeout` for timers, `setImmediate` for `soon`. Each
 * timer sets the next one, so none may inherit the asynchronous context of a caller.
 */

import type { Clock, Timer } from "@holdfast/replica";
import { contexts } from "./contexts.ts";
import { performance } from "./performance.ts";
import { clearTimeout, setImmediate, setTimeout } from "./timers.ts";

/** Node fires timers with a longer delay at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** The system clock. Timers keep the process alive until they fire or are canceled. */
export function systemClock(): Clock {
  return { now: performance.now, setTimer, soon };
}

/** Like `systemClock`, but its timers don't keep the process alive. */
export function backgroundClock(): Clock {
  return { ...systemClock(), setTimer: (delayMs, run) => setTimer(delayMs, run, true) };
}

/** `soon` runs after the data that the event loop has already read from sockets in this round. */
function soon(run: () => void): void {
  contexts.detach(() => setImmediate(run));
}

function setTimer(delayMs: number, run: () => void, isBackground = false): Timer {
  let rest: Timer | undefined;
  const wait = (): void => {
    rest = setTimer(delayMs - TIMEOUT_MS_MAX, run, isBackground);
  };
  // Round up, as Node drops fractions. An infinite delay waits in steps, forever.
  const handle = contexts.detach(() =>
    delayMs > TIMEOUT_MS_MAX
      ? setTimeout(wait, TIMEOUT_MS_MAX)
      : setTimeout(run, Math.max(0, Math.ceil(delayMs))),
  );
  if (isBackground) handle.unref();
  return { cancel: () => (rest === undefined ? clearTimeout(handle) : rest.cancel()) };
}
