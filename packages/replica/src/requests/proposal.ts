/** One pending command of a caller: its progress and its result. */

import type { Index, Term } from "@holdfast/raft";
import type { Position, Signal } from "../basics/machine.ts";
import type { NotCommittedError } from "../errors.ts";
import { Link } from "../pending/chain.ts";

/** The result of a successful `propose`. */
export interface Applied<R> extends Position {
  /** The return value of the state machine on this node. */
  readonly result: R;
}

/**
 * - `seeking`: certainly not in any log; waits for a leader.
 * - `forwarded`: sent to a leader, and possibly in its log.
 * - `appended`: in the log of this node, which led, at a known index.
 * - `settled`: its outcome is known, or never will be.
 */
export type Stage = "seeking" | "forwarded" | "appended" | "settled";

/** A pending command. `stage` says which fields are valid. */
export class Proposal<R> {
  stage: Stage = "seeking";
  /** Its places among all proposals, and among those to send. */
  readonly inAll: Link<Proposal<R>> = new Link(this);
  readonly inToSend: Link<Proposal<R>> = new Link(this);
  /** Its place among the proposals that keep their order. It has none once it is given up. */
  readonly inOrder: Link<Proposal<R>> = new Link(this);
  /** `seeking`, `forwarded`, or with a place in the order: the command, to send it again. */
  command: Uint8Array;
  /** The time at which the caller stops waiting; Infinity once it has. */
  deadline: number;
  /** `seeking`, `forwarded`: it is sent again at this time, unless there is a reason to earlier. */
  retryAt = 0;
  /** How often it was sent. */
  tries = 0;
  /** Its number in the session of this replica; 0 if it has none. */
  seq = 0;
  /** `forwarded`: this node has skipped entries since it was sent, and may have missed it. */
  isMissed = false;
  /**
   * `forwarded`: it is no longer wanted. It is settled instead of applied (sessions-9), and ends
   * like this if it wasn't applied before. `settled`: it was refused like this at once.
   */
  refusal: NotCommittedError | undefined = undefined;
  /** `appended`: its index and term. */
  index: Index = 0;
  term: Term = 0;
  /** The next proposal that waits for the same index. */
  next: Proposal<R> | undefined = undefined;
  /** What the caller waits for. */
  outcome: Promise<Applied<R>>;
  resolve: (outcome: Applied<R>) => void = ignore;
  reject: (error: Error) => void = ignore;
  /** The signal of the caller, while it waits. */
  signal: Signal | undefined;
  /** The listener on `signal`, while the caller waits. */
  onAbort: () => void = ignore;

  constructor(command: Uint8Array, deadline: number, signal: Signal | undefined) {
    this.command = command;
    this.deadline = deadline;
    this.signal = signal;
    this.outcome = this.#promise();
  }

  /** Rejects the call that waits. Returns what the proposal comes to afterwards. */
  leave(error: Error): Promise<Applied<R>> {
    this.reject(error);
    this.deadline = Number.POSITIVE_INFINITY;
    this.signal = undefined;
    this.outcome = this.#promise();
    // Perhaps it is never asked for.
    this.outcome.catch(ignore);
    return this.outcome;
  }

  #promise(): Promise<Applied<R>> {
    return new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }
}

function ignore(): void {}
