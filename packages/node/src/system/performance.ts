/**
 * The real monotonic clock. Fake timers can replace `now` on the `performance` of node:perf_hooks,
 * even before this module is loaded, and a member whose clock stands still would hang.
 */

import { performance as shared } from "node:perf_hooks";

/** A fake is a property of the object itself, so its prototype still has the real function. */
const now: () => number = Object.getPrototypeOf(shared).now ?? shared.now;

export const performance: { readonly now: () => number; readonly timeOrigin: number } = {
  now: now.bind(shared),
  timeOrigin: shared.timeOrigin,
};
