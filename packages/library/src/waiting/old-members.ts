/** Waits for something that begins once the members are ready: a format, a version, a command. */

import type { Clock, Signal } from "@holdfast/replica";
import { NotDone } from "../errors.ts";
import type { Deadline } from "./deadline.ts";
import { OLD_MEMBERS } from "./retry.ts";
import { JoinedSignal, pause } from "./signals.ts";

export interface Patience {
  /** The attempts end once this has fired. */
  readonly stopped?: Signal;
  /**
   * The attempts end this long before the deadline, in ms. By default the last one has time for a
   * round trip, so that the caller gets the cause and not a timeout.
   */
  readonly reserveMs?: number;
}

const RETRY_MS = 100;

/** Repeats `attempt` while it rejects with `old-members`. At the deadline, rejects with that. */
export async function whileMembersAreOld<T>(
  clock: Clock,
  deadline: Deadline,
  attempt: () => Promise<T>,
  { stopped, reserveMs = 2 * RETRY_MS }: Patience = {},
): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof NotDone) || error.reason !== OLD_MEMBERS) throw error;
      const { signal, timeoutMs } = deadline;
      if (timeoutMs <= reserveMs || signal?.aborted || stopped?.aborted) throw error;
      const either = new JoinedSignal(stopped, signal);
      await pause(clock, Math.min(RETRY_MS, timeoutMs), either);
      either.fire();
    }
  }
}

/**
 * The error of a call that needs cluster format 7, while the data is of an older format. A leader
 * of this release begins that format at once (formats-5), but one of 0.11 waits for all members.
 */
export function lacksFormat(): NotDone {
  const problem = "The cluster still has the format of Holdfast 0.10 or earlier";
  return new NotDone(OLD_MEMBERS, `${problem}: upgrade its leader, and try again`);
}

/** The error of a call with an idempotency key before cluster format 8. */
export function lacksKeys(): NotDone {
  const problem = "Idempotency keys need Holdfast 0.12 on all members and workers";
  return new NotDone(OLD_MEMBERS, `${problem}: finish the upgrade, or see \`holdfast status\``);
}
