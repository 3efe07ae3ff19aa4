/**
 * Linearizable reads on any node: they see every command that was acknowledged before they began
 * (thesis §6.4). The leader names an index, and the read waits until this node has applied the log
 * up to there.
 */

import { type Index, leaderOf, NO_NODE, type NodeId, sometimes, type Term } from "@holdfast/raft";
import { NotCommittedError, type NotCommittedReason } from "../errors.ts";
import { Chain } from "../pending/chain.ts";
import type { Clock } from "../ports.ts";
import type { Core } from "../turn/core.ts";
import type { ReadResponse } from "../wire/read-packets.ts";
import { Alarm } from "./alarm.ts";
import { badTimeout, type CallOptions, CHECK_INTERVAL_MS, TIMEOUT_MS } from "./call-options.ts";
import { Read } from "./read.ts";
import type { ReadIndex } from "./read-index.ts";
import { RefusalPause } from "./resends.ts";

/**
 * A request id is `incarnation * INCARNATION_SPAN + counter`, so that an answer to an earlier
 * incarnation of this node is recognized.
 */
const INCARNATION_SPAN = 2 ** 22;

export interface ReadsOptions {
  /** Maximum pending reads. */
  readonly count: number;
  /** A random number that differs between incarnations of this node. */
  readonly random: number;
  /** Must lead to a call of {@link Reads.applied}, at once or after the current command. */
  readonly wake: () => void;
}

const PATIENCE_MAX = 8;

/** The request in flight, for all reads that had arrived when it was sent. */
interface Request {
  readonly id: number;
  readonly leader: NodeId;
  readonly term: Term;
  readonly sentAt: number;
  reads: readonly Read[];
}

export class Reads {
  /** Whether turns must call `ask`. */
  hasWork = false;
  readonly #core: Core;
  readonly #readIndex: ReadIndex;
  readonly #options: ReadsOptions;
  readonly #alarm: Alarm;
  /** All pending reads. */
  readonly #all = new Chain<Read>();
  /** They share the next request (reads-5). */
  #waiting: Read[] = [];
  #request: Request | undefined;
  /** How long the leader may take to answer, in election timeouts. Grows while it takes longer. */
  #patience = 1;
  /** Reads that wait for this node to apply the entry at `index`, oldest first. */
  #confirmed: { readonly index: Index; readonly reads: readonly Read[] }[] = [];
  /** Reads that have ended without an answer since the lists above were last swept. */
  #refused = 0;
  #nextId: number;
  /** In this term the leader has refused, and is not asked again during the pause. */
  #refusedTerm: Term = 0;
  readonly #pause: RefusalPause;
  #ended: { readonly reason: "closed" | "failed"; readonly message: string } | undefined;

  constructor(core: Core, clock: Clock, readIndex: ReadIndex, options: ReadsOptions) {
    this.#core = core;
    this.#readIndex = readIndex;
    this.#options = options;
    this.#pause = new RefusalPause(core);
    this.#alarm = new Alarm(clock, () => this.#onAlarm());
    this.#nextId = (options.random % 2 ** 31) * INCARNATION_SPAN + 1;
  }

  get pending(): number {
    return this.#all.size;
  }

  /** See `Replica.read`. */
  read<T>(
    look: (readIndex: Index) => T,
    { signal, timeoutMs = TIMEOUT_MS }: CallOptions,
  ): Promise<T> {
    const refusal = badTimeout(timeoutMs) ?? this.#refusal(signal?.aborted === true);
    if (refusal !== undefined) return Promise.reject(refusal);
    const read = new Read(look, this.#core.now() + timeoutMs);
    if (signal !== undefined) {
      read.listen(signal, () => this.#refuse(read, "aborted", "Aborted before the read was done"));
    }
    this.#all.add(read.link);
    this.#waiting.push(read);
    this.hasWork = true;
    this.#alarm.by(read.deadline);
    this.#core.requestTurn();
    return read.outcome;
  }

  /**
   * Asks the leader, if any reads are waiting and no request is in flight. Called at the end of
   * each turn, so that all reads of the turn share the request.
   */
  ask(): void {
    this.hasWork = this.#all.size > 0;
    if (!this.hasWork) return;
    const { raft } = this.#core;
    const now = this.#core.now();
    const leader = leaderOf(raft);
    const request = this.#request;
    if (request !== undefined) {
      const lateAt = request.sentAt + this.#patience * raft.config.electionTimeoutMs;
      const isSame = request.leader === leader && request.term === raft.term;
      if (isSame && now < lateAt) {
        this.#alarm.by(lateAt);
        return;
      }
      // On a slow network, each answer would come too late for the request that has replaced it.
      this.#patience = isSame ? Math.min(2 * this.#patience, PATIENCE_MAX) : 1;
      sometimes("reads: the leader changes, or doesn't answer");
      this.#takeBack(request);
    }
    if (this.#waiting.length === 0 || leader === NO_NODE) return;
    if (raft.term !== this.#refusedTerm) this.#pause.end();
    if (now < this.#pause.until) this.#alarm.by(this.#pause.until);
    else this.#send(leader, now);
  }

  /** Handles the leader's answer. One to an earlier request proves nothing (reads-5). */
  answered({ from, id, index }: Omit<ReadResponse, "kind" | "to">): void {
    const request = this.#request;
    if (request?.id !== id || request.leader !== from) return;
    if (index === 0) {
      const { raft } = this.#core;
      this.#takeBack(request);
      this.#refusedTerm = raft.term;
      this.#pause.begin();
      this.#core.requestTurn();
      return;
    }
    this.#request = undefined;
    const tookMs = this.#core.now() - request.sentAt;
    if (tookMs < this.#core.raft.config.electionTimeoutMs) this.#patience = 1;
    this.#confirmed.push({ index, reads: request.reads });
    this.#options.wake();
    if (this.#waiting.length > 0) this.#core.requestTurn();
  }

  /** The connection to `peer` was lost, and with it perhaps a request or its answer. */
  lost(peer: NodeId): void {
    if (this.#request?.leader !== peer) return;
    this.#takeBack(this.#request);
    this.#core.requestTurn();
  }

  /** The state includes everything up to `index`, and no command is being applied. */
  applied(index: Index): void {
    for (;;) {
      const oldest = this.#confirmed[0];
      if (oldest === undefined || oldest.index > index) return;
      this.#confirmed.shift();
      for (const read of oldest.reads) if (this.#all.delete(read.link)) read.answer(oldest.index);
    }
  }

  /** Rejects new reads, and leaves the pending ones time to end. */
  refuseNew(message: string): void {
    this.#ended = { reason: "closed", message };
  }

  /** Rejects all reads, pending and new. */
  end(reason: "closed" | "failed", message: string): void {
    this.#ended = { reason, message };
    this.#alarm.stop();
    for (const read of this.#all) this.#refuse(read, reason, message);
  }

  #refusal(isAborted: boolean): NotCommittedError | undefined {
    if (this.#ended !== undefined) {
      return new NotCommittedError(this.#ended.reason, this.#ended.message);
    }
    if (isAborted) return new NotCommittedError("aborted", "Aborted before the read began");
    if (this.#all.size < this.#options.count) return undefined;
    const message = `Too many reads are pending (${this.#all.size})`;
    return new NotCommittedError("overloaded", message, this.#core.raft.config.heartbeatMs);
  }

  #send(leader: NodeId, now: number): void {
    const { config, term } = this.#core.raft;
    const id = this.#nextId++;
    const reads = pendingOf(this.#waiting);
    this.#waiting = [];
    this.#request = { id, leader, term, sentAt: now, reads };
    if (leader === config.id) {
      this.#readIndex.request((index) => this.answered({ from: leader, id, index }));
    } else if (!this.#core.send({ kind: "read-request", from: config.id, to: leader, id })) {
      this.answered({ from: leader, id, index: 0 });
    }
  }

  /** The reads of a request that failed share the next one, which has a new number. */
  #takeBack({ reads }: Request): void {
    this.#request = undefined;
    this.#waiting.push(...reads);
  }

  #refuse(read: Read, reason: NotCommittedReason, message: string): void {
    if (!this.#all.delete(read.link)) return;
    read.reject(new NotCommittedError(reason, message));
    if (++this.#refused > this.#all.size) this.#sweep();
  }

  /** Without a leader, or with a stuck state machine, nothing else takes reads off the lists. */
  #sweep(): void {
    this.#refused = 0;
    this.#waiting = pendingOf(this.#waiting);
    if (this.#request !== undefined) this.#request.reads = pendingOf(this.#request.reads);
    this.#confirmed = this.#confirmed
      .map(({ index, reads }) => ({ index, reads: pendingOf(reads) }))
      .filter(({ reads }) => reads.length > 0);
  }

  #onAlarm(): void {
    const now = this.#core.now();
    let next = Number.POSITIVE_INFINITY;
    for (const read of this.#all) {
      if (read.deadline > now) next = Math.min(next, read.deadline);
      else this.#refuse(read, "no-leader", "No leader confirmed the read within the timeout");
    }
    if (this.#all.size === 0) return;
    this.#alarm.by(Math.max(next, now + CHECK_INTERVAL_MS));
    this.#core.requestTurn();
  }
}

function pendingOf(reads: readonly Read[]): Read[] {
  return reads.filter(({ link }) => link.isLinked);
}
