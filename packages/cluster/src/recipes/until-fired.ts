/** Waits for a signal. Unlike with a promise, nothing is left of a wait that was given up. */

import type { Clock, Signal } from "@holdfast/replica";
import type { StoreCallOptions } from "../store-port.ts";
import { JoinedSignal, pause } from "./waiting.ts";

/** Resolves with whether `event` has fired within the limits. Default: no time limit. */
export async function firesWithin(
  clock: Clock,
  event: Signal,
  { signal, timeoutMs = Number.POSITIVE_INFINITY }: StoreCallOptions,
): Promise<boolean> {
  const either = new JoinedSignal(event, signal);
  await pause(clock, timeoutMs, either);
  either.fire();
  return event.aborted;
}
