/** The error with which a lease ends. */

import { shareClasses } from "@holdfast/raft";
import { type DetailOptions, keepDetail } from "../error-detail.ts";

/**
 * A lease has ended, so another process may now hold the lock. Stop the work that needed it.
 *
 * @example
 * ```ts
 * if (error instanceof LeaseEnded) console.warn(`Stopped in time: ${error.message}`);
 * ```
 */
export class LeaseEnded extends Error {
  readonly code = "LEASE_ENDED";
  readonly statusCode = 503;
  /** See `NotDone.detail`. */
  declare readonly detail?: string;

  constructor(message: string, options?: DetailOptions) {
    super(message, options);
    this.name = "LeaseEnded";
    keepDetail(this, options);
  }
}

shareClasses({ LeaseEnded });
