/**
 * The loop around the core: passes inputs to it as they arrive, and carries out its effects once
 * per turn.
 *
 * A lone write takes several turns on each member, so a turn calls only the parts that have work.
 * Other duties, such as removing files or following a change of members, depend on too many things
 * to announce them. They are polled in the upkeep. That runs twice per heartbeat interval while the
 * member only replicates and reads, and in every turn for a while after anything else has happened.
 */

import {
  collectEffects,
  deadlineOf,
  type Effects,
  type Input,
  InvariantError,
  type NodeId,
  type Raft,
  type RaftEvent,
  type StepResult,
  sometimes,
  step,
  type Write,
} from "@holdfast/raft";
import { BrokenInvariantError, DiskFailedError } from "../errors.ts";
import { CatchUp } from "../health.ts";
import type { SnapshotChunks } from "../housekeeping/chunks.ts";
import type { Housekeeper } from "../housekeeping/housekeeper.ts";
import type { LogRetention } from "../housekeeping/log-retention.ts";
import type { LogWindow } from "../housekeeping/log-window.ts";
import type { SnapshotReserve } from "../housekeeping/snapshot-reserve.ts";
import type { FormatSwitch } from "../identity/format-switch.ts";
import type { Handshakes } from "../identity/handshakes.ts";
import type { ApplyPump } from "../machine/apply-pump.ts";
import type { Ticks } from "../machine/tick.ts";
import { maybe } from "../maybe.ts";
import type { Clock, Lane, Network, Receiver } from "../ports.ts";
import type { Probe } from "../probe.ts";
import type { AdmissionQueue } from "../requests/admission-queue.ts";
import type { ClientCommands } from "../requests/client-commands.ts";
import type { CommitRequests } from "../requests/commit-requests.ts";
import type { Proposer } from "../requests/proposer.ts";
import type { ReadIndex } from "../requests/read-index.ts";
import type { Reads } from "../requests/reads.ts";
import type { DiskQueue, DiskQueueEvents } from "../store/disk-queue.ts";
import type { Core } from "../turn/core.ts";
import { encodePacket, laneOf, type Packet } from "../wire/packet.ts";
import { AppendPacing } from "./append-pacing.ts";
import { Congestion } from "./congestion.ts";
import { DeadlineTimer } from "./deadline-timer.ts";
import { RecentInputs } from "./recent-inputs.ts";

/** The parts that carry out effects for the driver. */
export interface DriverParts {
  readonly disk: Pick<DiskQueue, "push" | "pendingBytes" | "isBlocked">;
  readonly retention: Pick<LogRetention, "check">;
  readonly window: Pick<LogWindow, "isActive" | "mayApply" | "count" | "check">;
  readonly pump: Pick<ApplyPump<never>, "apply" | "applySoon" | "restore" | "pendingBytes">;
  readonly chunks: Pick<SnapshotChunks, "send" | "keep">;
  readonly admission: Pick<AdmissionQueue, "hasWork" | "advance">;
  readonly proposals: { readonly toSend: { readonly size: number } };
  readonly proposer: Pick<Proposer<never>, "retry">;
  readonly clients: Pick<ClientCommands<never>, "hasWork" | "retry">;
  readonly commits: Pick<CommitRequests, "renew">;
  readonly ticks: Pick<Ticks, "appendIfDue">;
  readonly handshakes: Pick<Handshakes, "follow">;
  readonly formats: Pick<FormatSwitch, "isPending" | "beginIfDue">;
  readonly reads: Pick<Reads, "hasWork" | "ask">;
  readonly readIndex: Pick<ReadIndex, "ended">;
  readonly housekeeper: Pick<Housekeeper, "hasWork" | "check">;
  readonly reserve: Pick<SnapshotReserve, "check">;
}

export interface DriverOptions {
  readonly raft: Raft;
  readonly network: Network;
  readonly clock: Clock;
  readonly observe?: ((event: RaftEvent) => void) | undefined;
  readonly probe?: Probe | undefined;
  /** Called at most once, when an error has stopped the driver. */
  readonly onFailure: (error: Error) => void;
}

interface AwaitedAnswer {
  readonly from: NodeId;
  readonly listener: () => void;
}

/**
 * Applied entries are packed in groups of this size, before V8 moves them to its old generation. As
 * many stay unpacked, for followers that lag a little.
 */
const PACK_ENTRIES = 128;

/** The kinds of inputs, messages and events that occur in plain writes and reads. */
const ROUTINE: ReadonlySet<(Input | Packet | RaftEvent)["kind"]> = new Set([
  "tick",
  "propose",
  "read",
  "persisted",
  "applied",
  "append-request",
  "append-response",
  "appended",
  "committed",
] as const);

const STOPPED: StepResult = { ok: false, reason: "not-leader", detail: "The member has stopped" };
const OVERLOADED: StepResult = {
  ok: false,
  reason: "too-much-uncommitted",
  detail: "The disk or the state machine of this member can't keep up",
};

export class Driver implements Core, DiskQueueEvents {
  readonly raft: Raft;
  /** Tracks how far the state machine lags behind the log of the cluster. */
  readonly catchUp: CatchUp = new CatchUp();
  readonly pacing: AppendPacing;
  readonly congestion: Congestion;
  isRunning = false;
  /** Is called once, right after the core has got the next answer of that follower. */
  awaited: AwaitedAnswer | undefined;
  readonly #options: DriverOptions;
  readonly #timer: DeadlineTimer;
  readonly #recent = new RecentInputs();
  /** Undefined before `start` and after `stop`. */
  #parts: DriverParts | undefined;
  #now: number;
  #isTurnDue = false;
  #isApplying = false;
  /** False if the last turn has left committed entries in the log, because the machine lags. */
  #mayApply = true;
  #sendAtTurnEnd: Packet[] = [];
  /** Something that isn't routine has happened since the last turn. */
  hasNews = true;
  /** Every turn before this time includes the upkeep. */
  #alertUntil = 0;
  #upkeepAt = 0;
  /** The applied index from which the log may have a group to pack. */
  #packAt = 0;
  /** Durable writes that are reported a turn late, oldest first. Used only in simulations. */
  readonly #unreported: Write[] = [];

  constructor(options: DriverOptions) {
    const { raft, clock } = options;
    this.raft = raft;
    this.pacing = new AppendPacing(raft);
    this.congestion = new Congestion(raft, options.network);
    this.#options = options;
    this.#now = raft.now;
    this.#timer = new DeadlineTimer(clock, raft.config.heartbeatMs / 2, (now) => {
      this.#now = Math.max(this.#now, now);
      this.step({ kind: "tick" });
    });
  }

  /** Starts the network and the timer. */
  start(parts: DriverParts, receiver: Receiver): void {
    this.#parts = parts;
    this.isRunning = true;
    this.#options.network.start(receiver);
    this.#timer.arm(deadlineOf(this.raft));
  }

  /** Afterwards nothing is stepped, sent or reported. */
  stop(): void {
    this.#parts = undefined;
    this.isRunning = false;
    this.#timer.stop();
  }

  now(): number {
    this.#now = Math.max(this.#now, this.#options.clock.now());
    return this.#now;
  }

  /** The driver takes urgent proposals even if the disk or the machine can't keep up. */
  step(input: Input): StepResult {
    const parts = this.#parts;
    if (parts === undefined) return STOPPED;
    const { kind } = input;
    if (kind === "propose" && !this.#admits(input, parts)) return OVERLOADED;
    this.hasNews ||= !ROUTINE.has(kind === "received" ? input.message.kind : kind);
    const { probe } = this.#options;
    const now = this.now();
    this.#recent.note(input, now);
    probe?.stepping?.(input, now);
    let result: StepResult;
    try {
      result = step(this.raft, input, now);
    } catch (error) {
      this.broken(error);
      return STOPPED;
    }
    probe?.stepped?.(input, now);
    if (this.awaited !== undefined) this.#notify(this.awaited, input);
    // A refused proposal has no effects. Some are retried in each turn, which would never end.
    if (kind === "propose" && !result.ok) return result;
    // `applied` has no effects, and the rest of the current turn does what depends on the state.
    if (this.#isTurnDue || (kind === "applied" && this.#isApplying)) return result;
    if (kind !== "persisted" || this.#awaitsDisk(parts)) this.requestTurn();
    return result;
  }

  /** If a new cluster format is due, its entry goes before the proposal (formats-1). */
  #admits(
    { commands, isUrgent }: Extract<Input, { kind: "propose" }>,
    parts: DriverParts,
  ): boolean {
    if (commands.length === 0) return true;
    if (!isUrgent && this.#isOverloaded(parts)) return false;
    if (parts.formats.isPending) parts.formats.beginIfDue();
    return true;
  }

  #notify({ from, listener }: AwaitedAnswer, input: Input): void {
    if (input.kind !== "received") return;
    if (input.message.kind !== "append-response" || input.message.from !== from) return;
    this.awaited = undefined;
    listener();
  }

  /**
   * Whether a durable write may have left work for a turn. Mostly it hasn't: a follower only sends
   * the messages of that write, and a leader still needs an acknowledgment.
   */
  #awaitsDisk({ admission, housekeeper, window }: DriverParts): boolean {
    const { role, commit, handed, now, outbox } = this.raft;
    // The vote that a candidate has saved can win the election, which is an event.
    if (commit > handed || outbox.events.length > 0 || now < this.#alertUntil) return true;
    const isSteady =
      role.kind === "leader" ? role.transfer === undefined : role.kind === "follower";
    return !isSteady || admission.hasWork || housekeeper.hasWork || window.isActive;
  }

  /**
   * Reports a durable write to the core, then sends the messages that waited for it (thesis §3.8).
   */
  durable(write: Write): void {
    if (this.#unreported.length > 0) {
      this.#unreported.push(write);
    } else if (maybe?.("driver: tell of a durable write a turn later")) {
      this.#unreported.push(write);
      this.#options.clock.soon(() => this.#reportLate());
    } else {
      if (this.isRunning) this.#options.probe?.durable?.(write);
      this.step({ kind: "persisted", seq: write.seq });
      for (const message of write.thenSend) this.send(message);
      if (maybe) this.turnEarly();
    }
  }

  /**
   * Encodes and sends a packet at once, because a message shares memory with the log. False if the
   * packet was certainly not sent.
   */
  send(packet: Packet): boolean {
    if (!this.isRunning) return false;
    if (maybe?.("driver: lose a packet")) return true;
    const { congestion, raft } = this;
    if (packet.kind === "append-request") {
      if (packet.entries.length > 0)
        return this.#sendOn("append", packet, this.pacing.delayOf(packet));
      // The copy on the usual lane lets the network notice if that connection is broken.
      if (congestion.mustBypass(packet)) this.#sendOn("vote", packet, 0);
    }
    const mustBypass = packet.kind === "append-response" && raft.now < congestion.forwardingUntil;
    return this.#sendOn(mustBypass ? "vote" : laneOf(packet), packet, 0);
  }

  #sendOn(lane: Lane, packet: Packet, delayMs: number): boolean {
    const { network, probe } = this.#options;
    const send = (delayMs > 0 && network.sendWithin) || network.send;
    let isSent = false;
    for (let copies = maybe?.("driver: send a packet twice") ? 2 : 1; copies > 0; copies--) {
      probe?.sending?.(packet);
      const bytes = encodePacket(packet);
      if (!send.call(network, packet.to, lane, bytes, delayMs)) continue;
      isSent = true;
      if (packet.kind === "forward-request") this.congestion.noteForwarded(bytes.length);
    }
    return isSent;
  }

  sendWithTurn(packet: Packet): void {
    this.#sendAtTurnEnd.push(packet);
    this.requestTurn();
  }

  fail(error: Error): void {
    if (!this.isRunning) return;
    this.stop();
    this.#options.onFailure(error);
  }

  diskFailed(doing: string, cause: unknown): void {
    if (cause instanceof InvariantError) this.broken(cause);
    else this.fail(new DiskFailedError(doing, cause));
  }

  /** Stops with a `BrokenInvariantError` that includes the last inputs. */
  broken(error: unknown): void {
    this.fail(new BrokenInvariantError(error, this.#recent.lines()));
  }

  /**
   * Carries out effects now; used only in simulations. Call it only at the end of an outside event:
   * within a turn, or before the caller of `step` has its result, effects must wait.
   */
  turnEarly(): void {
    if (maybe?.("driver: carry out effects after a single input")) this.#turn();
  }

  /**
   * Whether this node leads and its disk or state machine can't keep up. Without this limit it
   * would accept more than it can hold in memory (G8).
   */
  #isOverloaded({ disk, pump }: DriverParts): boolean {
    const { role, config, applied, commit, log } = this.raft;
    if (role.kind !== "leader") return false;
    const hasBacklog = applied < commit && (!this.#mayApply || applied < log.unloadedTo);
    const isOverloaded =
      hasBacklog || disk.pendingBytes + pump.pendingBytes > config.uncommittedBytesMax;
    if (isOverloaded) sometimes("proposals: refused because the disk or the state machine is slow");
    return isOverloaded;
  }

  /** Reports all delayed writes at once, like a slower disk. */
  #reportLate(): void {
    const writes = this.#unreported.splice(0);
    const last = writes.at(-1);
    if (last === undefined || !this.isRunning) return;
    for (const write of writes) this.#options.probe?.durable?.(write);
    this.step({ kind: "persisted", seq: last.seq });
    for (const { thenSend } of writes) for (const message of thenSend) this.send(message);
    if (maybe) this.turnEarly();
  }

  /**
   * Schedules the end of the turn. All inputs that arrive before it share one write, and one
   * message per peer.
   */
  requestTurn(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#options.clock.soon(this.#turn);
  }

  readonly #turn = (): void => {
    // The effects of these first steps belong to this turn.
    this.#isTurnDue = true;
    if (maybe?.("driver: tick before the deadline")) this.step({ kind: "tick" });
    const { raft } = this;
    const parts = this.#parts;
    if (parts?.reads.hasWork) parts.reads.ask();
    try {
      // On a busy leader they must wait for the end of the turn, where a tick goes first.
      if (parts?.clients.hasWork && raft.log.lastIndex === raft.applied) parts.clients.retry();
      this.#isTurnDue = false;
      if (parts === undefined || !this.isRunning) return;
      this.#mayApply = raft.handed === raft.applied || parts.window.mayApply;
      const effects = collectEffects(raft, this.#mayApply);
      this.#carryOut(effects, parts);
      this.#callParts(parts, effects.write !== undefined);
    } catch (error) {
      this.broken(error);
    }
  };

  #carryOut(effects: Effects, parts: DriverParts): void {
    const { events, send, write, sendChunks, keepChunks, restore, apply } = effects;
    if (events.length > 0) this.#observe(events);
    if (send.length + this.#sendAtTurnEnd.length > 0) this.#sendAll(send);
    if (write !== undefined) this.#write(write, parts);
    if (sendChunks.length + keepChunks.length > 0) {
      for (const wanted of sendChunks) parts.chunks.send(wanted);
      for (const chunk of keepChunks) parts.chunks.keep(chunk);
    }
    if (restore !== undefined) parts.pump.restore(restore);
    if (apply.length > 0) this.#apply(effects, parts);
    if (effects.reads.length + effects.failedReads.length > 0) parts.readIndex.ended(effects);
  }

  #callParts(parts: DriverParts, hasWritten: boolean): void {
    const { raft } = this;
    const { now } = raft;
    const isUpkeep = this.hasNews || now >= this.#upkeepAt || parts.housekeeper.hasWork;
    let stepAt = deadlineOf(raft);
    // First, because the commands that wait may use up all that the leader accepts.
    if (raft.role.kind === "leader") stepAt = this.#lead(parts, stepAt);
    else if (isUpkeep || hasWritten) parts.ticks.appendIfDue();
    if (parts.admission.hasWork) parts.admission.advance();
    if (isUpkeep || parts.proposals.toSend.size > 0) parts.proposer.retry();
    if (isUpkeep || parts.clients.hasWork) parts.clients.retry();
    if (isUpkeep || hasWritten) parts.reserve.check();
    if (isUpkeep) this.#keepUp(parts);
    if (parts.window.isActive) parts.window.check();
    if (maybe || raft.applied >= this.#packAt) this.#pack();
    this.#timer.arm(stepAt);
  }

  /**
   * Returns when to step the core if nothing happens before. A leader without peers may need no
   * step, but log time only grows with steps, and things in the machine expire by it (log-time-3).
   */
  #lead({ ticks }: DriverParts, deadline: number): number {
    const { log, term, applied, now, config } = this.raft;
    this.catchUp.note(log.lastIndex, term, applied, now);
    const stepAt =
      deadline === Number.POSITIVE_INFINITY ? now + config.electionTimeoutMs : deadline;
    const dueInMs = ticks.appendIfDue();
    return Math.min(stepAt, this.raft.now + Math.max(1, dueInMs));
  }

  #keepUp({ retention, disk, handshakes, formats, housekeeper }: DriverParts): void {
    const { now, config, log, commit, outbox } = this.raft;
    if (this.hasNews || log.membersIndex > commit) this.#alertUntil = now + config.heartbeatMs;
    this.hasNews = false;
    this.#upkeepAt = now < this.#alertUntil ? now : now + config.heartbeatMs / 2;
    // Applying may have led to a compaction, which is in the write of the next turn.
    retention.check(!disk.isBlocked && outbox.compactTo === 0);
    handshakes.follow();
    if (formats.isPending) formats.beginIfDue();
    housekeeper.check();
  }

  #pack(): void {
    const { log, applied } = this.raft;
    // Packing moves all later entries, so the groups are larger during a long replay.
    const group = Math.max(PACK_ENTRIES, (log.lastIndex - applied) >>> 6);
    if (maybe?.("driver: pack the log at once")) log.pack(applied, 1);
    else log.pack(applied - PACK_ENTRIES, group);
    this.#packAt = applied + PACK_ENTRIES;
  }

  #observe(events: readonly RaftEvent[]): void {
    for (const event of events) {
      this.hasNews ||= !ROUTINE.has(event.kind);
      this.#options.observe?.(event);
    }
  }

  #sendAll(messages: readonly Packet[]): void {
    for (const message of messages) this.send(message);
    if (this.#sendAtTurnEnd.length > 0) {
      for (const packet of this.#sendAtTurnEnd) this.send(packet);
      this.#sendAtTurnEnd = [];
    }
    // Other nodes wait for them, so they leave before the rest of the turn. Each takes a system
    // call, so a follower with callers goes first.
    const { network } = this.#options;
    if (this.pacing.awaitedBy !== undefined) network.flushLane?.(this.pacing.awaitedBy, "append");
    this.pacing.awaitedBy = undefined;
    for (const message of messages) network.flushLane?.(message.to, laneOf(message));
  }

  #write(write: Write, { commits, disk, window }: DriverParts): void {
    if (write.entries.length > 0) {
      if (this.raft.role.kind === "follower") commits.renew();
      window.count(write.entries);
    }
    this.#options.probe?.writing?.(write);
    disk.push(write);
  }

  #apply({ apply, write }: Effects, { pump }: DriverParts): void {
    // A write starts only after this turn, and other nodes wait for it.
    if (write !== undefined) {
      pump.applySoon(apply);
      return;
    }
    this.#isApplying = true;
    pump.apply(apply);
    this.#isApplying = false;
  }
}
