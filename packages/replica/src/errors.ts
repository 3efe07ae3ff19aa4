/**
 * The errors of a running replica. There is one class, with a stable `code`, for each thing that a
 * caller can do next.
 */

import { type Index, InvariantError, shareClasses, type Term } from "@holdfast/raft";
import type { Position } from "./basics/machine.ts";
import { isError } from "./sandbox.ts";

/**
 * Why a command was not applied and never will be, or why a read was not done.
 * - `no-leader`: No leader accepted it in time. Try again.
 * - `overloaded`: Too many commands or reads are pending. Try again after `retryAfterMs`.
 * - `too-large`: The command exceeds `commandBytesMax`. Trying again won't help.
 * - `superseded`: Another leader's entry took its index. Try again.
 * - `aborted`: The signal fired before the command was sent, or before the read was done.
 * - `closed`, `failed`: This member has stopped. Try another one.
 */
export type NotCommittedReason =
  | "no-leader"
  | "overloaded"
  | "too-large"
  | "superseded"
  | "aborted"
  | "closed"
  | "failed";

/**
 * The command was not applied and never will be, or the read was not done. It is safe to try again.
 */
export class NotCommittedError extends Error {
  readonly code = "RAFT_NOT_COMMITTED";
  readonly reason: NotCommittedReason;
  /**
   * How long to wait before proposing again, in milliseconds. Undefined if waiting isn't needed or
   * won't help.
   */
  readonly retryAfterMs: number | undefined;

  constructor(reason: NotCommittedReason, message: string, retryAfterMs?: number) {
    super(message);
    this.name = "NotCommittedError";
    this.reason = reason;
    this.retryAfterMs = retryAfterMs;
  }
}

/**
 * Why it isn't known whether a command was applied.
 * - `timeout`, `aborted`: The caller stopped waiting. `outcome` finds out what became of it.
 * - `closed`, `failed`: This member has stopped.
 * - `forgotten`: This member was lagging, and the cluster no longer remembers the command.
 */
export type OutcomeUnknownReason = "timeout" | "aborted" | "closed" | "failed" | "forgotten";

/**
 * The command may have been applied, or may still be. Proposing it again may apply it twice. Pass
 * this error to `outcome` of the replica that threw it to find out.
 */
export class OutcomeUnknownError extends Error {
  readonly code = "RAFT_OUTCOME_UNKNOWN";
  readonly reason: OutcomeUnknownReason;
  /** The index of the command in the log; 0 if unknown. */
  readonly index: Index;
  readonly term: Term;

  constructor(reason: OutcomeUnknownReason, message: string, at = { index: 0, term: 0 }) {
    super(message);
    this.name = "OutcomeUnknownError";
    this.reason = reason;
    this.index = at.index;
    this.term = at.term;
  }
}

/**
 * The command was applied, but this member missed its result, and no other member has kept it.
 * Don't propose the command again.
 */
export class ResultLostError extends Error {
  readonly code = "RAFT_RESULT_LOST";
  readonly index: Index;
  readonly term: Term;

  constructor({ index, term }: { readonly index: Index; readonly term: Term }) {
    super(`The command was applied at index ${index}, but its result was not kept`);
    this.name = "ResultLostError";
    this.index = index;
    this.term = term;
  }
}

/**
 * A disk operation has failed, for the reason in the message, and the member has stopped. Fix the
 * cause, and then start the member again. It finds out by itself what is on disk.
 */
export class DiskFailedError extends Error {
  readonly code = "DISK_FAILED";

  constructor(doing: string, cause: unknown) {
    super(`Failed while ${doing}: ${messageOf(cause)}`, { cause });
    this.name = "DiskFailedError";
  }
}

type MachineCall =
  | "reporting its position"
  | "applying a command"
  | "removing what has expired"
  | "restoring a snapshot";

/**
 * Your state machine threw an error. The member has stopped, because skipping the entry would make
 * its state differ from the others. The command stays in the log, and stops every member again at
 * each start. Change the code so that it handles the command, and then restart.
 */
export class MachineError extends Error {
  readonly code = "MACHINE_FAILED";
  /** Index of the entry or snapshot that the state machine was given. */
  readonly index: Index;

  constructor(doing: MachineCall, index: Index, options: { readonly cause: unknown }) {
    const reason = messageOf(options.cause);
    const remedy =
      doing === "applying a command" && Object(options.cause).hasRemedy !== true
        ? ". Every member stops at this command, at each start: change the code to handle it, then restart"
        : "";
    super(`The state machine failed while ${doing} (index ${index}): ${reason}${remedy}`, options);
    this.name = "MachineError";
    this.index = index;
  }
}

/**
 * The other members run other state machines than this one, or newer versions of them, so this
 * member has stopped or doesn't start. Start it with the same machines as the others, in the same
 * version or a later one. After a rollback that came too late, the data is unharmed: start
 * the newer code again, and release the old logic under a higher version.
 */
export class MachineVersionError extends Error {
  readonly code = "MACHINE_VERSION";
  /** @internal This node has version 0 of a machine: it was started without one. */
  readonly isMissing: boolean;

  constructor(
    what: string,
    isMissing = false,
    remedy = "start this member with the same machines and versions as the others",
  ) {
    super(`${what}: ${remedy}`);
    this.name = "MachineVersionError";
    this.isMissing = isMissing;
  }
}

/** The error that stops the replica if the state machine throws `cause`. */
export function machineFailure(doing: MachineCall, index: Index, cause: unknown): Error {
  // The machines of a member assert too, and the user has no code to correct then.
  if (cause instanceof InvariantError) return new BrokenInvariantError(cause, []);
  const saysWhatToDo = cause instanceof MachineVersionError;
  return saysWhatToDo ? cause : new MachineError(doing, index, { cause });
}

/**
 * Your machine keeps its state itself, and that state has commands that the member's log doesn't
 * have. One of the two was replaced, or is a copy from another time or member. Put the matching one
 * back, or delete the state of the machine, which is then rebuilt.
 */
export class MachineAheadError extends Error {
  readonly code = "MACHINE_AHEAD";
  /** The position that the machine has reported. */
  readonly at: Position;

  constructor(at: Position, last: Index) {
    super(
      `The state machine has applied entry ${at.index} of term ${at.term}, which is not in the log ` +
        `of this member (its last entry is ${last}): put back the log or the state that belongs to ` +
        "the other, or delete the state of the machine, which is then rebuilt",
    );
    this.name = "MachineAheadError";
    this.at = at;
  }
}

/**
 * An internal check has failed, which is a bug in Holdfast. The member has stopped and has left its
 * disk as it is. Please report it with the whole message.
 */
export class BrokenInvariantError extends Error {
  readonly code = "RAFT_INVARIANT";
  /** The last inputs of the core, oldest first, one line each. Include them in a bug report. */
  readonly recent: readonly string[];

  constructor(cause: unknown, recent: readonly string[]) {
    const inputs = recent.length === 0 ? "" : `; last inputs: ${recent.join(" | ")}`;
    super(`Bug in Holdfast: ${messageOf(cause)}${inputs}`, { cause });
    this.name = "BrokenInvariantError";
    this.recent = recent;
  }
}

/**
 * A snapshot couldn't be taken or saved. The member keeps running with a longer log. It is safe to
 * try again later.
 */
export class SnapshotFailedError extends Error {
  readonly code = "SNAPSHOT_FAILED";
  readonly index: Index;

  constructor(index: Index, cause: unknown) {
    super(`Could not take a snapshot at index ${index}: ${messageOf(cause)}`, { cause });
    this.name = "SnapshotFailedError";
    this.index = index;
  }
}

/**
 * This member can't take the requested snapshot. It has stopped, has not applied that index yet, or
 * is still sending another backup. Try again later, or use another member.
 */
export class SnapshotRefusedError extends Error {
  readonly code = "SNAPSHOT_REFUSED";

  constructor(message: string) {
    super(message);
    this.name = "SnapshotRefusedError";
  }
}

shareClasses({
  NotCommittedError,
  OutcomeUnknownError,
  ResultLostError,
  DiskFailedError,
  MachineError,
  MachineVersionError,
  MachineAheadError,
  BrokenInvariantError,
  SnapshotFailedError,
  SnapshotRefusedError,
});

/** The message of anything that was thrown. */
export function messageOf(error: unknown): string {
  return isError(error) ? error.message : String(error);
}
