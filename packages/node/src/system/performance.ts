/**
 * The real monotonic clock. Fake timers can replace `now` on the `performance` of node:perf_hooks,
 * even before this module is loaded, and a member whose clock stands still would hang.
 */

import { performance as shared } from "node:perf_hooks";
import { isFakeTimer } from "@holdfast/replica";

/** A fake is a property of the object itself, so the prototype still has the real function. */
const realNow: () => number = (Object.getPrototypeOf(shared).now ?? shared.now).bind(shared);
/** A preloaded module may speed up time, so its `now` is used for as long as it stays installed. */
const preloaded = isFakeTimer(globalThis.setTimeout) ? undefined : shared.now;
const preloadedNow = preloaded?.bind(shared) ?? realNow;

export const performance: { readonly now: () => number; readonly timeOrigin: number } = {
  get now(): () => number {
    return shared.now === preloaded ? preloadedNow : realNow;
  },
  timeOrigin: shared.timeOrigin,
};
