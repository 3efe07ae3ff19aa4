/**
 * The real monotonic clock. Fake timers can replace `now` on the `performance` of node:perf_hooks,
 * even before this module is loaded, and a member whose clock stands still would hang.
 */

import { performance as shared } from "node:perf_hooks";
import { isFakeTimer } from "@holdfast/replica/internal";

/**
 * Beside real timers, a replaced `now` is a wrapper that keeps running. A fake is a property of the
 * object itself, so the prototype still has the real function.
 */
const { now = shared.now } = isFakeTimer(globalThis.setTimeout)
  ? Object.getPrototypeOf(shared)
  : shared;

export const performance: { readonly now: () => number; readonly timeOrigin: number } = {
  now: now.bind(shared),
  timeOrigin: shared.timeOrigin,
};
