/** Which failures are worth another attempt, by the `reason` of `NotDone`. */

import type { Clock, Signal } from "@holdfast/replica";
import { backoffMs } from "@holdfast/replica";
import { NotDone, Unknown } from "../errors.ts";
import { type CallOptions, noTimeout } from "./deadline.ts";
import { pause } from "./signals.ts";

export const OVERLOADED = "overloaded";
/** Some members don't have the command yet. */
export const OLD_MEMBERS = "old-members";
/** This copy of a command came too early (sessions-4), but an earlier one may still count. */
export const OUTSIDE = "outside";
/** Another copy of the command has taken its place, and may count. */
export const SUPERSEDED = "superseded";

export const STOPPED: readonly string[] = ["closed", "failed"];
const BUSY: readonly string[] = [OVERLOADED, OLD_MEMBERS, OUTSIDE];
const RETRYABLE: readonly string[] = [...BUSY, ...STOPPED, "no-leader", "no-machine", SUPERSEDED];
const RETRY_MS = 100;
const RETRY_MS_MAX = 2000;

/** Whether the call may succeed later, or at another member. */
export function isRetryable(reason: string): boolean {
  return RETRYABLE.includes(reason);
}

/** Whether it may succeed later, and another member would be no help. */
export function isBusy(reason: string): boolean {
  return BUSY.includes(reason);
}

/** The pause before a request is sent again, after this many failures in a row. */
export function retryMs(clock: Clock, failures: number): number {
  return backoffMs(clock, RETRY_MS, RETRY_MS_MAX, failures);
}

/**
 * Sends a request that may be carried out twice until it has an answer, through any outage. Rejects
 * if the store refuses it, if the port has stopped, and when the signal fires.
 */
export async function retry<T>(
  clock: Clock,
  signal: Signal,
  request: (options: CallOptions) => Promise<T>,
): Promise<T> {
  for (let failures = 1; ; failures++) {
    try {
      return await request(noTimeout(signal));
    } catch (error) {
      const mayEnd =
        error instanceof NotDone ? !STOPPED.includes(error.reason) : error instanceof Unknown;
      if (signal.aborted || !mayEnd) throw error;
      await pause(clock, retryMs(clock, failures), signal);
    }
  }
}
