/** The error of a request to one member on its port for peers. */

import { shareClasses } from "@holdfast/raft";

/**
 * A request to another member has failed.
 * - `CALL_REFUSED`: That member has refused the request, for the reason in the message.
 * - `NOT_REACHED`: There was no answer, so that member may or may not have carried out the request.
 *
 * @example
 * ```ts
 * if (error instanceof CallError) console.error(`Look at members.list(): ${error.message}`);
 * ```
 */
export class CallError extends Error {
  readonly code: "CALL_REFUSED" | "NOT_REACHED";
  // With `CALL_REFUSED`, the reason that the node has sent. With `NOT_REACHED`:
  // - `unsent`, or a `LineFault`: there was no connection, so the node hasn't got the request.
  // - `lost`: there was no answer, or not all of it.
  // - `outcome-unknown`: see `unknownOutcome`.
  /** A word for the cause, for logs. These words may change in any release, so test `code`. */
  readonly reason: string;

  constructor(
    code: "CALL_REFUSED" | "NOT_REACHED",
    message: string,
    options?: { readonly cause?: unknown; readonly reason?: string },
  ) {
    super(message, options);
    this.name = "CallError";
    this.code = code;
    this.reason = options?.reason ?? FAILED_CALL;
  }
}

shareClasses({ CallError });

/** The reason of an error that has none of its own. */
export const FAILED_CALL = "failed-call";

/** Whether the node may have carried out the request that has failed with this error. */
export function mayBeDone(error: unknown): boolean {
  return error instanceof CallError && error.code === "NOT_REACHED" && error.reason === "lost";
}
