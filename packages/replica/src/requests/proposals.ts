/**
 * All pending commands of this replica. Each ends exactly once: as applied, or as certainly not
 * committed. If its caller stops waiting earlier, the outcome is unknown to it (I4, I5).
 */

import { EMPTY, sometimes, type Term } from "@holdfast/raft";
import type { Position, Signal } from "../basics/machine.ts";
import {
  NotCommittedError,
  type NotCommittedReason,
  OutcomeUnknownError,
  type OutcomeUnknownReason,
} from "../errors.ts";
import { Chain } from "../pending/chain.ts";
import type { LocalSession } from "./local-session.ts";
import { type Applied, Proposal } from "./proposal.ts";
import { ProposalsByIndex } from "./proposals-by-index.ts";

export interface ProposalLimits {
  /** Maximum number of pending proposals. */
  readonly count: number;
  /** Maximum total size of the commands that may have to be sent again, in bytes. */
  readonly bytes: number;
  /** When to try again after a refusal, in milliseconds. */
  readonly retryAfterMs: number;
}

/** The pending proposals, their progress, and the ways in which they end. */
export class Proposals<R> {
  /** The numbers of the `forwarded` proposals. */
  readonly session: LocalSession<R>;
  /** The `appended` proposals. */
  readonly byIndex: ProposalsByIndex<R> = new ProposalsByIndex<R>();
  readonly #limits: ProposalLimits;
  readonly #all = new Chain<Proposal<R>>();
  get oldest(): Proposal<R> | undefined {
    return this.#all.first;
  }

  /** The proposals to send, for the first time or again. */
  readonly #toSend = new Chain<Proposal<R>>();
  readonly toSend: Omit<Chain<Proposal<R>>, "add" | "delete"> = this.#toSend;
  /** What commands come to whose callers have stopped waiting. */
  readonly #late = new WeakMap<OutcomeUnknownError, Promise<Applied<R>>>();
  /** The proposals that keep their order, and whose callers still wait (sessions-15). */
  readonly #ordered = new Chain<Proposal<R>>();
  /** The last of those that this node has appended. */
  #lastAppended: Proposal<R> | undefined;
  /** A proposal is to be sent again, but stands behind later ones in `toSend`. */
  isOutOfOrder = false;
  #unsentBytes = 0;

  constructor(limits: ProposalLimits, session: LocalSession<R>) {
    this.#limits = limits;
    this.session = session;
  }

  get size(): number {
    return this.#all.size;
  }

  /** Size of the commands that may have to be sent again, in bytes. */
  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  get all(): Iterable<Proposal<R>> {
    return this.#all;
  }

  /**
   * Adds a command, as `seeking`. If there are too many, or the signal has already fired, the
   * proposal is rejected at once.
   */
  add(
    command: Uint8Array,
    deadline: number,
    signal: Signal | undefined,
    isOrdered = false,
  ): Proposal<R> {
    const proposal = new Proposal<R>(command, deadline, signal);
    const refusal = this.#refusalOf(proposal);
    if (refusal !== undefined) {
      proposal.stage = "settled";
      proposal.refusal = refusal;
      proposal.reject(refusal);
      return proposal;
    }
    this.#all.add(proposal.inAll);
    this.#toSend.add(proposal.inToSend);
    if (isOrdered) this.#ordered.add(proposal.inOrder);
    this.#unsentBytes += command.length;
    if (signal !== undefined) {
      proposal.onAbort = () => this.#abort(proposal);
      signal.addEventListener("abort", proposal.onAbort);
    }
    return proposal;
  }

  /**
   * It was sent to a leader, in the session of this replica. From now on its outcome is uncertain
   * until there is an answer in the log. It is sent again at `retryAt`.
   */
  forwarded(proposal: Proposal<R>, retryAt: number): void {
    this.#toSend.delete(proposal.inToSend);
    proposal.stage = "forwarded";
    proposal.tries++;
    proposal.retryAt = retryAt;
  }

  /**
   * There is another leader, or what was sent may be lost: sends all of it at once, some of it
   * again. The copies do no harm (sessions-8). That includes the request for a session.
   */
  sendAgain(): void {
    this.session.requestAt = 0;
    this.isOutOfOrder = false;
    for (const proposal of this.#all) {
      if (proposal.stage !== "seeking" && proposal.stage !== "forwarded") continue;
      proposal.retryAt = 0;
      this.#sendLast(proposal);
    }
  }

  /** Its session has ended, and it was certainly not applied: it starts again. */
  restart(proposal: Proposal<R>): void {
    proposal.stage = "seeking";
    proposal.retryAt = 0;
    this.#toSend.add(proposal.inToSend);
  }

  /** Another leader's entry has taken its index. It starts again if it has to keep its place. */
  superseded(proposal: Proposal<R>): void {
    if (!proposal.inOrder.isLinked) {
      const message = `Another leader's entry took index ${proposal.index}`;
      this.reject(proposal, new NotCommittedError("superseded", message));
      return;
    }
    this.byIndex.remove(proposal);
    this.#unsentBytes += proposal.command.length;
    this.restart(proposal);
    this.isOutOfOrder = true;
  }

  /** Whether an ordered command that this node has appended before `term` may yet start again. */
  isUndecidedBefore(term: Term): boolean {
    return this.#lastAppended?.stage === "appended" && this.#lastAppended.term < term;
  }

  /** This node leads and has appended it at this position. */
  appended(proposal: Proposal<R>, at: Position): void {
    this.#toSend.delete(proposal.inToSend);
    this.session.remove(proposal);
    this.#unsentBytes -= proposal.command.length;
    if (proposal.inOrder.isLinked) this.#lastAppended = proposal;
    else proposal.command = EMPTY;
    proposal.stage = "appended";
    proposal.index = at.index;
    proposal.term = at.term;
    this.byIndex.add(proposal);
  }

  /** Ends a proposal that was applied. */
  resolve(proposal: Proposal<R>, outcome: Applied<R>): void {
    if (this.#close(proposal)) proposal.resolve(outcome);
  }

  /** Ends a proposal that was certainly not committed, or whose result is lost. */
  reject(proposal: Proposal<R>, error: Error): void {
    if (this.#close(proposal)) proposal.reject(error);
  }

  /** Ends a proposal whose outcome this node can't find out. */
  giveUp(proposal: Proposal<R>, reason: OutcomeUnknownReason, message: string): void {
    this.reject(proposal, new OutcomeUnknownError(reason, message, proposal));
  }

  /**
   * A `forwarded` command is no longer wanted. Makes sure that it isn't applied from now on, and
   * ends it with `refusal` if it wasn't applied before (sessions-9).
   */
  settle(proposal: Proposal<R>, refusal: NotCommittedError): void {
    this.#release(proposal);
    proposal.refusal ??= refusal;
    proposal.retryAt = 0;
    this.#toSend.add(proposal.inToSend);
  }

  /** See `Replica.outcome`. */
  outcomeOf(error: OutcomeUnknownError): Promise<Applied<R>> {
    return this.#late.get(error) ?? Promise.reject(error);
  }

  /**
   * Handles the deadlines that have passed. Returns when to call it again; Infinity if none is
   * pending.
   */
  expire(now: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const proposal of this.#all) {
      if (proposal.deadline <= now) this.#timeOut(proposal);
      else next = Math.min(next, proposal.deadline);
      if (proposal.stage !== "seeking" && proposal.stage !== "forwarded") continue;
      if (proposal.retryAt > now) next = Math.min(next, proposal.retryAt);
      if (proposal.retryAt <= now || proposal.stage === "seeking") this.#sendLast(proposal);
    }
    return next;
  }

  /** Moves it to the end of `toSend`. Doing that for each in turn restores the call order. */
  #sendLast({ inToSend }: Proposal<R>): void {
    this.#toSend.delete(inToSend);
    this.#toSend.add(inToSend);
  }

  /** Ends all proposals, because the replica stops. */
  end(reason: "closed" | "failed", message: string): void {
    for (const proposal of this.#all) {
      if (proposal.stage !== "seeking") this.giveUp(proposal, reason, message);
      else this.reject(proposal, new NotCommittedError(reason, message));
    }
  }

  #refusalOf({ command, signal }: Proposal<R>): NotCommittedError | undefined {
    if (signal?.aborted === true) {
      return new NotCommittedError("aborted", "Aborted before the command was sent");
    }
    const { count, bytes, retryAfterMs } = this.#limits;
    if (this.#all.size < count && this.#unsentBytes + command.length <= bytes) return undefined;
    sometimes("proposals: refused because too many are pending");
    const message = `Too many commands are pending (${this.#all.size})`;
    return new NotCommittedError("overloaded", message, retryAfterMs);
  }

  #abort(proposal: Proposal<R>): void {
    const unsent = "Aborted before the command was sent";
    this.#leave(proposal, "aborted", unsent, "Aborted while the command was in flight");
  }

  #timeOut(proposal: Proposal<R>): void {
    if (proposal.stage === "appended") {
      sometimes("proposals: a command times out after it was appended");
    }
    const unsent = "No leader accepted the command within the timeout";
    const sent = "No answer within the timeout: the command may or may not take effect";
    this.#leave(proposal, "timeout", unsent, sent);
  }

  /**
   * The caller stops waiting. A command that was never sent ends as not committed. Otherwise its
   * outcome is unknown to the caller, but still found out for `outcome`.
   */
  #leave(proposal: Proposal<R>, reason: "timeout" | "aborted", unsent: string, sent: string): void {
    const why: NotCommittedReason = reason === "timeout" ? "no-leader" : reason;
    const refusal = new NotCommittedError(why, unsent);
    if (proposal.stage === "seeking") {
      this.reject(proposal, refusal);
      return;
    }
    proposal.signal?.removeEventListener("abort", proposal.onAbort);
    const error = new OutcomeUnknownError(reason, sent, proposal);
    this.#late.set(error, proposal.leave(error));
    this.#release(proposal);
    if (proposal.stage === "forwarded") this.settle(proposal, refusal);
  }

  /** Its command needn't be sent again, and no later one waits for it. */
  #release(proposal: Proposal<R>): void {
    if (proposal.stage !== "appended") this.#unsentBytes -= proposal.command.length;
    this.#ordered.delete(proposal.inOrder);
    proposal.command = EMPTY;
  }

  /** Removes a proposal that ends. False if it had already ended. */
  #close(proposal: Proposal<R>): boolean {
    if (proposal.stage === "settled") return false;
    if (proposal.stage === "appended") this.byIndex.remove(proposal);
    this.#release(proposal);
    proposal.stage = "settled";
    this.#all.delete(proposal.inAll);
    this.#toSend.delete(proposal.inToSend);
    this.session.remove(proposal);
    proposal.signal?.removeEventListener("abort", proposal.onAbort);
    return true;
  }
}
