/** The system clock passes the conformance suite. */

import { setTimeout as sleep } from "node:timers/promises";
import { systemClock } from "@holdfast/node";
import { clockSuite } from "@holdfast/testkit";

clockSuite("systemClock", () => ({
  clock: systemClock(),
  // Wait a millisecond longer, as timers may fire that much early.
  advance: (ms) => sleep(ms + 1),
}));
