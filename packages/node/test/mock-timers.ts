/** Puts the library on mocked timers, which it otherwise avoids. */

import type { TestContext } from "node:test";
import { useTimers } from "../src/system/timers.ts";

const REAL = { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate };

/** Call this after mocking the global timers. It lasts until the end of the test. */
export function useMockedTimers(t: TestContext): void {
  useTimers(globalThis);
  t.after(() => useTimers(REAL));
}
