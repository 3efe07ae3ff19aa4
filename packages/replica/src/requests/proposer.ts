/**
 * Takes commands from callers and brings each into the leader's log: locally, or with one hop to
 * the leader (thesis §6.2). What it forwards travels in a session, so it can be sent again whenever
 * it may be lost (thesis §6.3, sessions-8).
 */

import { leaderOf, NO_NODE, type NodeId, sometimes, type Term } from "@holdfast/raft";
import { NotCommittedError } from "../errors.ts";
import type { Link } from "../pending/chain.ts";
import type { Clock } from "../ports.ts";
import type { Core } from "../turn/core.ts";
import type { ForwardResponse } from "../wire/forward-packets.ts";
import type { ServiceCommand } from "../wire/service-command.ts";
import { Alarm } from "./alarm.ts";
import {
  badTimeout,
  CHECK_INTERVAL_MS,
  type InternalCallOptions,
  TIMEOUT_MS,
} from "./call-options.ts";
import type { Applied, Proposal } from "./proposal.ts";
import type { Proposals } from "./proposals.ts";
import { type LogEntrance, RefusalPause, resendAt, sendToLeader } from "./resends.ts";

/** What is sent with each command, at most. */
const COMMAND_OVERHEAD_BYTES = 32;

export class Proposer<R> {
  readonly #core: Core;
  readonly #clock: Clock;
  readonly #proposals: Proposals<R>;
  readonly #entrance: LogEntrance;
  /** The time after which callers may try again, after a refusal. */
  readonly #retryMs: number;
  /** The last term in which this node has heard of a leader. */
  #ledTerm: Term = 0;
  /** How often the next session was requested. */
  #openTries = 0;
  /** Until then the leader can't take more commands. */
  #fullUntil = 0;
  /** Nothing is sent during it, so that no command overtakes one that was refused. */
  readonly #pause: RefusalPause;
  /** One lost packet makes all later ones early, but needs only one repetition. */
  readonly #repetitions: RefusalPause;
  /** Set for the rest of a turn in which an ordered command was refused, until its caller knows. */
  #overload: NotCommittedError | undefined;
  readonly #alarm: Alarm;
  #ended: { readonly reason: "closed" | "failed"; readonly message: string } | undefined;

  constructor(core: Core, clock: Clock, proposals: Proposals<R>, entrance: LogEntrance) {
    this.#core = core;
    this.#clock = clock;
    this.#proposals = proposals;
    this.#retryMs = core.raft.config.heartbeatMs;
    this.#entrance = entrance;
    this.#pause = new RefusalPause(core);
    this.#repetitions = new RefusalPause(core);
    this.#alarm = new Alarm(clock, () => {
      this.#expire();
      this.retry();
    });
  }

  /** See `Replica.propose`. */
  propose(command: Uint8Array, options: InternalCallOptions): Promise<Applied<R>> {
    const { timeoutMs = TIMEOUT_MS, isOrdered = false } = options;
    const refusal = this.#refusalOf(command) ?? (isOrdered ? this.#overload : undefined);
    if (isOrdered && refusal !== undefined) this.#noteRefusal(refusal);
    if (refusal !== undefined) return Promise.reject(refusal);
    const flaw = badTimeout(timeoutMs);
    if (flaw !== undefined) return Promise.reject(flaw);
    const deadline = this.#clock.now() + timeoutMs;
    const proposal = this.#proposals.add(command, deadline, options.signal, isOrdered);
    if (proposal.stage === "settled") {
      if (isOrdered && proposal.refusal !== undefined) this.#noteRefusal(proposal.refusal);
      return proposal.outcome;
    }
    this.#alarm.by(deadline);
    // What goes to another leader is sent at the end of the turn, all in one packet.
    const { role, term } = this.#core.raft;
    const isNext = term === this.#ledTerm && this.#proposals.toSend.first === proposal;
    const mayAppend = role.kind === "leader" && isNext && this.#mayAppend(proposal);
    if (mayAppend && !this.#mustWait(proposal, true)) this.#append(proposal);
    else this.#core.requestTurn();
    return proposal.outcome;
  }

  /** The leader has refused a forwarded command. */
  refused(response: ForwardResponse): void {
    const { from, reason } = response;
    const now = this.#core.now();
    if (reason === "too-much-uncommitted") this.#fullUntil = now + this.#retryMs;
    if (reason === "early") {
      if (this.#repetitions.tryToBegin()) this.#proposals.sendAgain();
      return;
    }
    const proposal = this.#proposals.session.find(response);
    if (proposal === undefined) return;
    if (reason === "too-large") {
      // A copy may have reached a leader with a higher limit.
      const message = `The command exceeds commandBytesMax of member ${from}`;
      this.#proposals.settle(proposal, new NotCommittedError(reason, message));
    } else if (from === leaderOf(this.#core.raft)) {
      // A former leader's refusal is ignored: all commands are resent to the new one.
      sometimes("forwarding: the leader can't take a command now");
      this.#retryAt(proposal, this.#pause.begin());
    }
  }

  /** Unanswered requests to `peer` are probably lost. */
  lost(peer: NodeId): void {
    if (peer === leaderOf(this.#core.raft)) this.#repeatAll();
  }

  /** Sends what waits for a leader, and what the last leader may have lost. */
  retry(): void {
    const { raft } = this.#core;
    const leader = leaderOf(raft);
    if (leader === NO_NODE) return;
    if (this.#ledTerm !== raft.term) {
      this.#ledTerm = raft.term;
      this.#repeatAll();
    }
    if (this.#proposals.isOutOfOrder) this.#proposals.sendAgain();
    if (this.#proposals.toSend.size > 0) this.#sendDue(leader);
  }

  #sendDue(leader: NodeId): void {
    const now = this.#core.now();
    const isHere = leader === this.#core.raft.config.id;
    const toForward: Proposal<R>[] = [];
    let isOrderHeld = false;
    for (const proposal of this.#proposals.toSend.filter(() => true)) {
      // Keep the order of the calls: after a forwarded command, forward the rest, too.
      if (proposal.retryAt > now || now < this.#pause.until) break;
      const isDirect = isHere && toForward.length === 0 && this.#mayAppend(proposal);
      isOrderHeld ||= this.#mustWait(proposal, isDirect);
      if (proposal.stage === "settled" || (isOrderHeld && proposal.inOrder.isLinked)) continue;
      if (isDirect) this.#append(proposal);
      else toForward.push(proposal);
    }
    if (toForward.length > 0) this.#forward(toForward, leader);
  }

  /** Rejects new proposals, and leaves the pending ones time to end. */
  refuseNew(message: string): void {
    this.#ended = { reason: "closed", message };
  }

  /** Ends all proposals, and rejects new ones. */
  end(reason: "closed" | "failed", message: string): void {
    this.#ended = { reason, message };
    this.#alarm.stop();
    this.#proposals.end(reason, message);
  }

  #refusalOf({ length }: Uint8Array): NotCommittedError | undefined {
    if (this.#ended !== undefined) {
      return new NotCommittedError(this.#ended.reason, this.#ended.message);
    }
    const { role, config } = this.#core.raft;
    if (length > config.commandBytesMax) {
      const message = `The command has ${length} bytes, commandBytesMax is ${config.commandBytesMax}`;
      return new NotCommittedError("too-large", message);
    }
    if (role.kind !== "leader" && this.#core.now() < this.#fullUntil) {
      const message = "The leader waits for earlier commands to commit";
      return new NotCommittedError("overloaded", message, this.#retryMs);
    }
    return undefined;
  }

  /**
   * Sends these to the leader in the session of this replica. Without a session or a connection,
   * they stay `seeking`, because a command that wasn't sent is certainly not in any log.
   */
  #forward(proposals: readonly Proposal<R>[], leader: NodeId): void {
    const { session } = this.#proposals;
    if (!session.isOpen) {
      this.#openSession(leader);
      return;
    }
    this.#openTries = 0;
    const { messageBytesMax } = this.#core.raft.config;
    let { room } = session;
    let batch: Proposal<R>[] = [];
    let bytes = 0;
    let isOrderHeld = false;
    for (const proposal of proposals) {
      // Without room in the session, it waits for the answers to others.
      const isOrdered = proposal.inOrder.isLinked;
      const mustWait: boolean = (isOrdered && isOrderHeld) || (proposal.seq === 0 && room-- <= 0);
      isOrderHeld ||= isOrdered && mustWait;
      if (mustWait) continue;
      batch.push(proposal);
      bytes += proposal.command.length + COMMAND_OVERHEAD_BYTES;
      if (bytes < messageBytesMax) continue;
      // If these can't be sent, the others can't either.
      if (!this.#forwardBatch(batch, bytes, leader)) return;
      batch = [];
      bytes = 0;
    }
    if (batch.length > 0) this.#forwardBatch(batch, bytes, leader);
  }

  /** False if the batch was certainly not sent. */
  #forwardBatch(batch: readonly Proposal<R>[], bytes: number, leader: NodeId): boolean {
    const { session } = this.#proposals;
    const commands = batch.map((proposal) =>
      session.commandFor(proposal, proposal.inOrder.previous?.value.seq ?? 0),
    );
    const isSent = this.#send(commands, leader);
    if (isSent) {
      const retryAt = resendAt(this.#core, batch, bytes, this.#proposals.unsentBytes);
      for (const proposal of batch) this.#proposals.forwarded(proposal, retryAt);
      this.#alarm.by(retryAt);
    } else if (leader === this.#core.raft.config.id) {
      for (const proposal of batch) this.#retryAt(proposal, this.#pause.begin());
    } else {
      sometimes("forwarding: the leader can't be reached");
    }
    return isSent;
  }

  /**
   * Whether an earlier command may yet start again without this one (sessions-15): because it is
   * superseded, or because its session has ended while this one is appended outside of any.
   */
  #mustWait({ inOrder }: Proposal<R>, isDirect: boolean): boolean {
    if (!inOrder.isLinked) return false;
    if (isDirect && inOrder.previous?.value.stage === "forwarded") return true;
    return this.#proposals.isUndecidedBefore(this.#core.raft.term);
  }

  /**
   * Otherwise a leader puts its own command into a session, where it queues like any other. One
   * that starts again can't be refused any more, as later ones may have been sent.
   */
  #mayAppend({ stage, term, command }: Proposal<R>): boolean {
    return stage === "seeking" && term === 0 && this.#entrance.admission.admits(command);
  }

  /** The caller will try again, so later ordered commands must not get in first. */
  #noteRefusal(refusal: NotCommittedError): void {
    if (refusal.reason !== "overloaded" || this.#overload !== undefined) return;
    this.#overload = refusal;
    this.#clock.soon(() => {
      this.#overload = undefined;
    });
  }

  /** This node leads. */
  #append(proposal: Proposal<R>): void {
    const result = this.#core.step({ kind: "propose", commands: [proposal.command] });
    if (result.ok) {
      this.#proposals.appended(proposal, { index: result.first, term: result.term });
    } else if (result.reason === "too-much-uncommitted") {
      const error = new NotCommittedError("overloaded", result.detail, this.#retryMs);
      if (proposal.inOrder.isLinked) this.#noteRefusal(error);
      for (let link: Link<Proposal<R>> | undefined = proposal.inOrder; link !== undefined; ) {
        const { value, next }: Link<Proposal<R>> = link;
        if (value.stage === "seeking") this.#proposals.reject(value, error);
        link = next;
      }
    } else {
      this.#retryAt(proposal, this.#pause.begin());
    }
  }

  /** Requests the session in which commands are forwarded, at most once in a while. */
  #openSession(leader: NodeId): void {
    const { session } = this.#proposals;
    if (this.#core.now() < session.requestAt || !this.#send([session.request()], leader)) return;
    session.requestAt = resendAt(this.#core, [{ tries: this.#openTries++ }]);
    this.#alarm.by(session.requestAt);
  }

  #send(commands: readonly ServiceCommand[], leader: NodeId): boolean {
    return sendToLeader(this.#core, this.#entrance, commands, leader);
  }

  /** Sends everything again that has no answer yet, as soon as possible. */
  #repeatAll(): void {
    this.#pause.end();
    this.#proposals.sendAgain();
  }

  #retryAt(proposal: Proposal<R>, at: number): void {
    proposal.retryAt = at;
    this.#alarm.by(at);
  }

  /** Handles deadlines that have passed, and finds what must be sent again. */
  #expire(): void {
    const now = this.#clock.now();
    const next = this.#proposals.expire(now);
    if (next !== Number.POSITIVE_INFINITY) this.#alarm.by(Math.max(next, now + CHECK_INTERVAL_MS));
  }
}
