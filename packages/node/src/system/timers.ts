/**
 * The real timers. A test runner can replace the global timers with fakes that fire only when the
 * test says so. A member's disk and peers run in real time, so on such timers it would hang. That
 * is why members and clients take their timers from this module, which keeps the real ones.
 */

import * as builtIn from "node:timers";
import { isFakeTimer } from "@holdfast/replica";
import { NodeConfigError } from "../errors.ts";

const NAMES = [
  "setTimeout",
  "clearTimeout",
  "setInterval",
  "clearInterval",
  "setImmediate",
] as const;
type Timers = Pick<typeof globalThis, (typeof NAMES)[number]>;

export let setTimeout: Timers["setTimeout"];
export let clearTimeout: Timers["clearTimeout"];
export let setInterval: Timers["setInterval"];
export let clearInterval: Timers["clearInterval"];
export let setImmediate: Timers["setImmediate"];

/** If Jest has faked `process.nextTick` already, the next turn of the event loop has to do. */
export const nextTick: (run: () => void) => void = isFakeTimer(process.nextTick)
  ? builtIn.setImmediate
  : process.nextTick;

let found = findRealTimers();
useTimers(found ?? globalThis);

/** Throws `NodeConfigError` if all timers were fakes when this module was loaded, and still are. */
export function requireRealTimers(): void {
  if (found !== undefined) return;
  found = findRealTimers();
  if (found === undefined) {
    throw new NodeConfigError(
      "timers",
      "are fake, and a real member or client would hang on them: import holdfast before you " +
        'switch fake timers on, or use testCluster from "holdfast/sim"',
    );
  }
  useTimers(found);
}

/** Takes the functions that `timers` has now. A test of a timeout can pass fakes. */
export function useTimers(timers: Timers): void {
  ({ setTimeout, clearTimeout, setInterval, clearInterval, setImmediate } = timers);
}

/** With `ref: false`, the wait doesn't keep the process alive. */
export function sleep(delayMs: number, { ref = true }: { ref?: boolean } = {}): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, delayMs);
    if (!ref) timer.unref();
  });
}

/** Resolves in the next turn of the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** The globals come first, because a tracing agent may have wrapped them. */
function findRealTimers(): Timers | undefined {
  const isReal = (timer: Timers[keyof Timers] | undefined) => timer && !isFakeTimer(timer);
  return [globalThis, builtIn].find((timers) => NAMES.every((name) => isReal(timers[name])));
}
