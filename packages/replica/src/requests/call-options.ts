/** How long callers wait for commands and reads. */

import { ConfigError } from "@holdfast/raft";
import type { Signal } from "../basics/machine.ts";

export interface CallOptions {
  /**
   * Ends the wait. A read, or a command that was not sent yet, then rejects as `aborted`, any other
   * command with an unknown outcome.
   */
  readonly signal?: Signal | undefined;
  /** Maximum time to wait for the result, in milliseconds. Default 5000. */
  readonly timeoutMs?: number | undefined;
}

/** The options of a command that a member proposes. Programs can set only `CallOptions`. */
export interface InternalCallOptions extends CallOptions {
  /**
   * The command takes effect after the earlier ones of its session that have this option,
   * unless those have been given up (sessions-15).
   */
  readonly isOrdered?: boolean | undefined;
}

export const TIMEOUT_MS = 5000;

/**
 * Minimum time between two checks of the deadlines. Each check goes through everything that is
 * pending.
 */
export const CHECK_INTERVAL_MS = 10;

export function badTimeout(timeoutMs: number): ConfigError | undefined {
  if (timeoutMs >= 0) return undefined;
  return new ConfigError("timeoutMs", `must be a number, 0 or more, got ${timeoutMs}`);
}
