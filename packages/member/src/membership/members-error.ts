/** The errors of changes of members. Their reasons travel on the port for peers. */

import { CallError } from "@holdfast/library";
import { shareClasses } from "@holdfast/raft";

export const MEMBERS_REASONS = [
  "not-found",
  "id-in-use",
  "address-in-use",
  "not-learner",
  "not-caught-up",
  // No voter would be left, or the removal would have to wait for one that joins.
  "too-few-voters",
  // A majority of the requested voters, or the next leader, doesn't answer or can't store data.
  "unreachable",
  "no-leader",
  // An earlier change, or a leadership transfer, is not complete.
  "busy",
  "other",
] as const;

export type MembersReason = (typeof MEMBERS_REASONS)[number];

/**
 * The members can't be changed like this. The message gives the reason, and nothing was changed.
 * Correct the request, or try again when the reason is gone.
 *
 * @example
 * ```ts
 * if (error instanceof MembersError) console.error(`Nothing was changed: ${error.message}`);
 * ```
 */
export class MembersError extends Error {
  readonly code = "MEMBERS_REFUSED";
  /** Why the change was refused. */
  readonly reason: MembersReason;

  constructor(message: string, reason: MembersReason = "other") {
    super(message);
    this.name = "MembersError";
    this.reason = reason;
  }
}

shareClasses({ MembersError });

/** The reason of a `CallError` about a change that may or may not be made. */
export const OUTCOME_UNKNOWN = "outcome-unknown";

const UNCHANGED = "Nothing was changed: ";

/** The refusal of a change that may succeed later. */
export function notYet(reason: MembersReason, why: string): MembersError {
  return new MembersError(UNCHANGED + why, reason);
}

/** The error of a change that may or may not be made. */
export function unknownOutcome(cause: Error): CallError {
  if (isOutcomeUnknown(cause)) return cause;
  const why = cause.message.replace(UNCHANGED, "");
  const remedy = "holdfast member list shows whether the change was made";
  const message = `The outcome is unknown: ${why}; ${remedy}`;
  return new CallError("NOT_REACHED", message, { cause, reason: OUTCOME_UNKNOWN });
}

export function isOutcomeUnknown(error: unknown): error is CallError {
  return error instanceof CallError && error.reason === OUTCOME_UNKNOWN;
}
