/**
 * Stops a member whose assertion has failed. The replica does that by itself while it applies an
 * entry. Anywhere else the error would only fail one call, or be thrown from a timer and end the
 * user's process, so code that asserts there runs under a guard.
 */

import { InvariantError } from "@holdfast/raft";
import type { Replica } from "@holdfast/replica";

type Stoppable = Pick<Replica<unknown>, "broken">;

/** Stops the replica if `error` is a failed assertion, and returns whether it is one. */
export function stopIfBug(replica: Stoppable, error: unknown): boolean {
  if (!(error instanceof InvariantError)) return false;
  replica.broken(error);
  return true;
}

/** For a part of a call. The caller gets the error too. */
export function guard<T>(replica: Stoppable, work: () => T): T {
  try {
    return work();
  } catch (error) {
    stopIfBug(replica, error);
    throw error;
  }
}

/** For work that has no caller, such as that of a timer. */
export function guardTask(replica: Stoppable, task: () => void): void {
  try {
    task();
  } catch (error) {
    if (!stopIfBug(replica, error)) throw error;
  }
}
