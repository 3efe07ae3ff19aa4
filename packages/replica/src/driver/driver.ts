/**
 * The loop around the core: passes inputs to it as they arrive, and carries out its effects once
 * per turn.
 */

import {
  deadlineOf,
  type Effects,
  type Input,
  InvariantError,
  type Raft,
  type RaftEvent,
  type StepResult,
  step,
  type Write,
} from "@holdfast/raft";
import { collectEffects, sometimes } from "@holdfast/raft/internal";
import { BrokenInvariantError, DiskFailedError } from "../errors.ts";
import { CatchUp } from "../health.ts";
import type { Handshakes } from "../identity/handshakes.ts";
import type { ApplyPump } from "../machine/apply-pump.ts";
import { maybe } from "../maybe.ts";
import type { Clock, Network, Receiver } from "../ports.ts";
import type { Probe } from "../probe.ts";
import type { AdmissionQueue } from "../requests/admission-queue.ts";
import type { ClientCommands } from "../requests/client-commands.ts";
import type { CommitRequests } from "../requests/commit-requests.ts";
import type { Proposer } from "../requests/proposer.ts";
import type { ReadIndex } from "../requests/read-index.ts";
import type { Reads } from "../requests/reads.ts";
import type { Ticks } from "../sessions/tick.ts";
import type { DiskQueue, DiskQueueEvents } from "../store/disk-queue.ts";
import type { SnapshotChunks } from "../store/snapshots/chunks.ts";
import type { Housekeeper } from "../store/space/housekeeper.ts";
import type { LogRetention } from "../store/space/log-retention.ts";
import type { LogWindow } from "../store/space/log-window.ts";
import { encodePacket, laneOf, type Packet } from "../wire/packet.ts";
import { AppendPacing } from "./append-pacing.ts";
import type { Core } from "./core.ts";
import { DeadlineTimer } from "./deadline-timer.ts";
import { RecentInputs } from "./recent-inputs.ts";

/** The parts that carry out effects for the driver. */
export interface DriverParts {
  readonly disk: Pick<DiskQueue, "push" | "pendingBytes" | "isBlocked">;
  readonly retention: Pick<LogRetention, "check">;
  readonly window: Pick<LogWindow, "isActive" | "mayApply" | "count" | "check">;
  readonly pump: Pick<ApplyPump<never>, "apply" | "applySoon" | "restore" | "pendingBytes">;
  readonly chunks: Pick<SnapshotChunks, "send" | "keep">;
  readonly admission: Pick<AdmissionQueue, "advance">;
  readonly proposer: Pick<Proposer<never>, "retry">;
  readonly clients: Pick<ClientCommands<never>, "retry">;
  readonly commits: Pick<CommitRequests, "renew">;
  readonly ticks: Pick<Ticks, "appendIfDue" | "dueInMs">;
  readonly handshakes: Pick<Handshakes, "follow">;
  readonly reads: Pick<Reads, "ask">;
  readonly readIndex: Pick<ReadIndex, "ended">;
  readonly housekeeper: Pick<Housekeeper, "check">;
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

/**
 * Applied entries are packed in groups of this size, before V8 moves them to its old generation. As
 * many stay unpacked, for followers that lag a little.
 */
const PACK_ENTRIES = 128;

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
  /** Created once, because a new closure for each turn would be slow. */
  readonly #runTurn = (): void => this.#turn();
  /** Durable writes that are reported a turn late, oldest first. Used only in simulations. */
  readonly #unreported: Write[] = [];

  constructor(options: DriverOptions) {
    const { raft, clock } = options;
    this.raft = raft;
    this.pacing = new AppendPacing(raft);
    this.#options = options;
    this.#now = raft.now;
    this.#timer = new DeadlineTimer(clock, raft.config.heartbeatMs / 2, (now) => {
      this.#now = Math.max(this.#now, now);
      this.step({ kind: "tick" });
    });
  }

  get isRunning(): boolean {
    return this.#parts !== undefined;
  }

  /** Starts the network and the timer. */
  start(parts: DriverParts, receiver: Receiver): void {
    this.#parts = parts;
    this.#options.network.start(receiver);
    this.#timer.arm(deadlineOf(this.raft));
  }

  /** Afterwards nothing is stepped, sent or reported. */
  stop(): void {
    this.#parts = undefined;
    this.#timer.stop();
  }

  now(): number {
    this.#now = Math.max(this.#now, this.#options.clock.now());
    return this.#now;
  }

  step(input: Input): StepResult {
    if (this.#parts === undefined) return STOPPED;
    const adds = input.kind === "propose" && input.commands.length > 0;
    if (adds && this.#isOverloaded(this.#parts)) return OVERLOADED;
    return this.stepUnlimited(input);
  }

  /** Like `step`, but also takes proposals while the disk or the state machine can't keep up. */
  stepUnlimited(input: Input): StepResult {
    if (this.#parts === undefined) return STOPPED;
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
    // A refused proposal has no effects. Some are retried in each turn, which would never end.
    if (input.kind === "propose" && !result.ok) return result;
    // `applied` has no effects, and the rest of the current turn does what depends on the state.
    if (input.kind !== "applied" || !this.#isApplying) this.requestTurn();
    return result;
  }

  /**
   * Reports a durable write to the core, then sends the messages that waited for it (thesis §3.8).
   */
  durable(write: Write): void {
    if (this.#unreported.length > 0) {
      this.#unreported.push(write);
    } else if (maybe("driver: tell of a durable write a turn later")) {
      this.#unreported.push(write);
      this.#options.clock.soon(() => this.#reportLate());
    } else {
      if (this.isRunning) this.#options.probe?.durable?.(write);
      this.step({ kind: "persisted", seq: write.seq });
      for (const message of write.thenSend) this.send(message);
      this.turnEarly();
    }
  }

  /**
   * Encodes and sends a packet at once, because a message shares memory with the log. False if the
   * packet was certainly not sent.
   */
  send(packet: Packet): boolean {
    if (!this.isRunning) return false;
    if (maybe("driver: lose a packet")) return true;
    const isSent = this.#transmit(packet);
    return maybe("driver: send a packet twice") ? this.#transmit(packet) || isSent : isSent;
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
    if (maybe("driver: carry out effects after a single input")) this.#turn();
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

  #transmit(packet: Packet): boolean {
    const { network, probe } = this.#options;
    probe?.sending?.(packet);
    const lane = laneOf(packet);
    const bytes = encodePacket(packet);
    const delayMs = packet.kind === "append-request" ? this.pacing.delayOf(packet) : 0;
    if (delayMs === 0 || !network.sendWithin) return network.send(packet.to, lane, bytes);
    return network.sendWithin(packet.to, lane, bytes, delayMs);
  }

  /** Reports all delayed writes at once, like a slower disk. */
  #reportLate(): void {
    const writes = this.#unreported.splice(0);
    const last = writes.at(-1);
    if (last === undefined || !this.isRunning) return;
    for (const write of writes) this.#options.probe?.durable?.(write);
    this.step({ kind: "persisted", seq: last.seq });
    for (const { thenSend } of writes) for (const message of thenSend) this.send(message);
    this.turnEarly();
  }

  /**
   * Schedules the end of the turn. All inputs that arrive before it share one write, and one
   * message per peer.
   */
  requestTurn(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#options.clock.soon(this.#runTurn);
  }

  #turn(): void {
    if (maybe("driver: tick before the deadline")) {
      this.#isTurnDue = true;
      this.step({ kind: "tick" });
    }
    // It may step a read, whose effects belong to this turn.
    this.#isTurnDue = true;
    this.#parts?.reads.ask();
    this.#isTurnDue = false;
    if (this.#parts === undefined) return;
    const { raft } = this;
    this.#mayApply = raft.handed === raft.applied || this.#parts.window.mayApply;
    try {
      this.#carryOut(collectEffects(raft, this.#mayApply), this.#parts);
    } catch (error) {
      this.broken(error);
      return;
    }
    if (this.#parts !== undefined) this.#timer.arm(this.#nextStepAt(this.#parts));
  }

  /**
   * When to step the core if nothing happens before. A leader without peers may need no step, but
   * log time only grows with steps, and things in the state machine expire by it (log-time-3).
   */
  #nextStepAt({ ticks }: DriverParts): number {
    const { raft } = this;
    const deadline = deadlineOf(raft);
    const isForTime = deadline === Number.POSITIVE_INFINITY && raft.role.kind === "leader";
    const stepAt = isForTime ? raft.now + raft.config.electionTimeoutMs : deadline;
    return Math.min(stepAt, raft.now + Math.max(1, ticks.dueInMs));
  }

  #carryOut(effects: Effects, parts: DriverParts): void {
    const { chunks, ticks, readIndex } = parts;
    const { observe } = this.#options;
    if (observe !== undefined) for (const event of effects.events) observe(event);
    this.#sendAll(effects.send);
    if (effects.write !== undefined) this.#write(effects.write, parts);
    parts.retention.check(!parts.disk.isBlocked);
    for (const wanted of effects.sendChunks) chunks.send(wanted);
    for (const chunk of effects.keepChunks) chunks.keep(chunk);
    this.#apply(effects, parts);
    readIndex.ended(effects);
    const { role, log, term, applied, now } = this.raft;
    if (role.kind === "leader") this.catchUp.note(log.lastIndex, term, applied, now);
    // First, because the commands that wait may use up all that the leader accepts.
    ticks.appendIfDue();
    parts.admission.advance();
    parts.proposer.retry();
    parts.clients.retry();
    parts.handshakes.follow();
    parts.housekeeper.check();
    if (parts.window.isActive) parts.window.check();
    // Packing moves all later entries, so the groups are larger during a long replay.
    const group = Math.max(PACK_ENTRIES, (log.lastIndex - applied) >>> 6);
    if (maybe("driver: pack the log at once")) log.pack(applied, 1);
    else log.pack(applied - PACK_ENTRIES, group);
  }

  #sendAll(messages: readonly Packet[]): void {
    for (const message of messages) this.send(message);
    if (this.#sendAtTurnEnd.length > 0) {
      for (const packet of this.#sendAtTurnEnd) this.send(packet);
      this.#sendAtTurnEnd = [];
    }
    // Other nodes wait for them, so they leave before the rest of the turn.
    for (const message of messages) this.#options.network.flushLane?.(message.to, laneOf(message));
  }

  #write(write: Write, { commits, disk, window }: DriverParts): void {
    if (write.entries.length > 0) {
      commits.renew();
      window.count(write.entries);
    }
    this.#options.probe?.writing?.(write);
    disk.push(write);
  }

  #apply({ restore, apply, write }: Effects, { pump }: DriverParts): void {
    if (restore !== undefined) pump.restore(restore);
    if (apply.length === 0) return;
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
