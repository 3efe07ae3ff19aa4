/**
 * One durable replica: the core with its log, snapshots and state machine, on a disk, a network and
 * a clock.
 */

import type { Index, Input, Members, NodeId, Raft, SnapshotMeta, StepResult } from "@holdfast/raft";
import { isSendingSnapshot } from "@holdfast/raft/internal";
import { Driver } from "./driver/driver.ts";
import { PeerReceiver } from "./driver/peer-receiver.ts";
import { NotCommittedError, type OutcomeUnknownError, SnapshotRefusedError } from "./errors.ts";
import { troubleOf } from "./health.ts";
import { Handshakes } from "./identity/handshakes.ts";
import { ApplyPump } from "./machine/apply-pump.ts";
import { LocalSnapshots } from "./machine/local-snapshots.ts";
import { LocalState, type Recalled } from "./machine/local-state.ts";
import type { FilledOptions } from "./options.ts";
import { sleep } from "./ports.ts";
import type { CallOptions } from "./requests/call-options.ts";
import { ClientCommands } from "./requests/client-commands.ts";
import { LocalSession } from "./requests/local-session.ts";
import { Outcomes } from "./requests/outcomes.ts";
import type { Applied } from "./requests/proposal.ts";
import { Proposals } from "./requests/proposals.ts";
import { Proposer } from "./requests/proposer.ts";
import { ReadIndex } from "./requests/read-index.ts";
import { Reads } from "./requests/reads.ts";
import type { Sessions } from "./sessions/sessions.ts";
import { Ticks } from "./sessions/tick.ts";
import {
  coreStatus,
  hasSuccessor,
  type Lag,
  lagAfter,
  type ReplicaState,
  type ReplicaStatus,
  type StatusDraft,
  snapshotProgress,
  type TermRun,
  termRuns,
} from "./status.ts";
import type { AppliedFile } from "./store/applied-file.ts";
import { DiskQueue } from "./store/disk-queue.ts";
import { closeStore, type OpenStore } from "./store/open-store.ts";
import { SnapshotChunks } from "./store/snapshots/chunks.ts";

/**
 * Maximum received snapshot chunks that wait for the disk, counted in the size that this
 * node sends.
 */
const WAITING_CHUNKS_MAX = 4;

const CLOSED = "The replica was closed";

const NOT_CAUGHT_UP =
  "This node has not caught up with the cluster since its start, so it has no state to show: " +
  "try again when it reaches a leader";

/** Interval of looking whether the replica is ready to open, or to close. */
const LOOK_MS = 5;

/** What a start has found. */
export interface Opened<R> {
  readonly store: OpenStore;
  readonly raft: Raft;
  readonly sessions: Sessions<R>;
  /** The state machine has the commands up to here. */
  readonly machineHas: Index;
  /** Why the node began again with an empty log, if it did. */
  readonly damage: Error | undefined;
  readonly appliedFile: AppliedFile;
  readonly recalled: Recalled;
}

/** A running replica. Create it with `openReplica`. */
export class Replica<R> {
  /** Takes the commands of clients, which have sessions of their own. */
  readonly clients: ClientCommands<R>;
  readonly #options: FilledOptions<R>;
  readonly #store: OpenStore;
  readonly #driver: Driver;
  readonly #receiver: PeerReceiver;
  readonly #handshakes: Handshakes;
  readonly #disk: DiskQueue;
  readonly #chunks: SnapshotChunks;
  readonly #proposals: Proposals<R>;
  readonly #outcomes: Outcomes<R>;
  readonly #sessions: Sessions<R>;
  readonly #ticks: Ticks;
  readonly #proposer: Proposer<R>;
  readonly #readIndex: ReadIndex;
  readonly #reads: Reads;
  readonly #snapshots: LocalSnapshots<R>;
  readonly #pump: ApplyPump<R>;
  readonly #appliedFile: AppliedFile;
  readonly #localState: LocalState;
  /** Until then a failure is reported by `opened`. */
  #isOpen = false;
  #state: ReplicaState = "running";
  /** The error that stopped it; only in state `failed`. */
  #failure: Error | undefined;
  #closing: Promise<void> | undefined;
  /** The snapshot that `backup` is reading; 0 before it is taken. */
  #backupIndex: Index | undefined;
  readonly #damage: Error | undefined;

  /** @internal Starts to take part in the cluster. */
  constructor(options: FilledOptions<R>, opened: Opened<R>) {
    const { store, raft, sessions, machineHas, damage, appliedFile: file } = opened;
    const { clock, config, observe, probe } = options;
    this.#options = options;
    this.#store = store;
    this.#damage = damage;
    const onFailure = (error: Error): void => this.#fail(error);
    const driver = new Driver({ ...options, raft, onFailure });
    this.#driver = driver;
    this.#disk = new DiskQueue(store, driver);
    this.#handshakes = new Handshakes(
      {
        identity: store.identity,
        members: config.members.voters,
        addresses: options.addresses,
        network: options.network,
        clock,
        peerWaitMs: config.electionTimeoutMs,
        replaceAfterMs: options.replaceAfterMs,
        release: options.release,
      },
      driver,
    );
    const limits = {
      count: options.proposalsMax,
      bytes: config.uncommittedBytesMax,
      retryAfterMs: config.heartbeatMs,
    };
    const { storeId, start } = store.identity;
    this.#proposals = new Proposals(limits, new LocalSession(storeId, start.number));
    this.clients = new ClientCommands(driver, clock, sessions, options.proposalsMax);
    this.#outcomes = new Outcomes(this.#proposals, this.clients);
    this.#proposer = new Proposer(driver, clock, this.#proposals);
    this.#readIndex = new ReadIndex(driver);
    this.#reads = new Reads(driver, clock, this.#readIndex, {
      count: options.proposalsMax,
      random: start.word,
      wake: () => this.#pump.resume(),
    });
    this.#sessions = sessions;
    this.#ticks = new Ticks(driver, sessions, options.machine);
    this.#snapshots = new LocalSnapshots(driver, store.snapshots, sessions, options);
    this.#appliedFile = file;
    this.#localState = new LocalState(
      { raft, file, start: start.number, catchUp: driver.catchUp, handshakes: this.#handshakes },
      opened.recalled,
    );
    this.#pump = this.#makePump(raft.snapshot, machineHas);
    this.#chunks = new SnapshotChunks({
      core: driver,
      store: store.snapshots,
      clock,
      waitingBytesMax: WAITING_CHUNKS_MAX * options.snapshotChunkBytes,
    });
    this.#receiver = new PeerReceiver(driver, {
      handshakes: this.#handshakes,
      chunks: this.#chunks,
      proposer: this.#proposer,
      clients: this.clients,
      reads: this.#reads,
      readIndex: this.#readIndex,
      observe,
      probe,
    });
    this.#start(raft);
  }

  /** @internal Resolves when `peek` may be called. Otherwise closes the replica, and rejects. */
  async opened(): Promise<void> {
    const { clock, firstAnswersMs = 0 } = this.#options;
    const end = clock.now() + firstAnswersMs;
    await this.#localState.replayed;
    while (this.#handshakes.isAsking && clock.now() < end) await sleep(clock, LOOK_MS);
    this.#isOpen = this.#failure === undefined;
    if (this.#isOpen) return;
    await this.close().catch(() => {});
    throw this.#failure;
  }

  /**
   * Appends a command to the local log without waiting; refused unless this node leads. The result
   * has the index of the command (`first`) and its term. The command is committed only if the state
   * machine is given that index with the same term. Don't change the bytes afterwards.
   */
  append(command: Uint8Array): StepResult {
    return this.#driver.step({ kind: "propose", commands: [command] });
  }

  /**
   * Proposes a command on any node, and resolves when the state machine of this node has
   * applied it. Rejects with `NotCommittedError` (it was not applied and never will be),
   * `OutcomeUnknownError` (it may have been applied, or may still be) or `ResultLostError` (it was
   * applied). Don't change the bytes afterwards.
   */
  propose(command: Uint8Array, options: CallOptions = {}): Promise<Applied<R>> {
    return this.#proposer.propose(command, options);
  }

  /**
   * Finds out what became of a command after `propose` has rejected with this error. Ends like
   * `propose`, as soon as it is certain. Rejects with `OutcomeUnknownError` only if the replica
   * stops, or if the cluster has forgotten the command.
   */
  outcome(error: OutcomeUnknownError): Promise<Applied<R>> {
    return this.#proposals.outcomeOf(error);
  }

  /**
   * Calls `look` when the state machine of this node has applied every command that any node had
   * acknowledged before, and resolves with what it returns (thesis §6.4). No command is being
   * applied during the call. Works on any node, and adds nothing to the log. Rejects with
   * `NotCommittedError`; it is always safe to read again.
   */
  read<T>(look: () => T, options: CallOptions = {}): Promise<T> {
    return this.#reads.read(look, options);
  }

  /**
   * Calls `look` at once, for a read of the local state, which may be old. Throws
   * `NotCommittedError` while this node joins a cluster, or doesn't know which state it had.
   */
  peek<T>(look: () => T): T {
    if (!this.#localState.isReadable()) throw new NotCommittedError("no-leader", NOT_CAUGHT_UP);
    return look();
  }

  /**
   * Takes a snapshot of everything applied so far. Resolves with its index once it is on disk.
   * Rejects with `SnapshotFailedError` or `SnapshotRefusedError`.
   */
  async snapshot(): Promise<Index> {
    this.#requireRunning();
    const taken = this.#snapshots.request();
    this.#pump.resume();
    return taken;
  }

  /**
   * Stores a snapshot that the application has taken itself. It is the state as of `index`, which
   * must have been applied or be the one that is being applied. The chunks are read later. Resolves
   * once it is on disk. Rejects with `SnapshotFailedError` or `SnapshotRefusedError`, also if
   * another node has forwarded a command since `index`: call it within `apply` to avoid that.
   */
  async compact(index: Index, chunks: Iterable<Uint8Array>): Promise<void> {
    this.#requireRunning();
    await this.#snapshots.compact(index, chunks);
  }

  /**
   * Takes a snapshot and yields its file in chunks, as a backup (recovery-4). It has every command
   * that any node had acknowledged before the first chunk was requested. Throws like `read` and
   * `snapshot`.
   */
  async *backup(): AsyncGenerator<Uint8Array, void, undefined> {
    if (this.#backupIndex !== undefined) {
      throw new SnapshotRefusedError("Another backup of this node isn't finished: try again later");
    }
    this.#backupIndex = 0;
    try {
      const { snapshots } = this.#store;
      await this.read(() => {});
      await this.snapshot();
      // It may have been replaced by a newer one already.
      this.#backupIndex = snapshots.newest()?.index ?? 0;
      yield* snapshots.file(this.#backupIndex);
    } finally {
      this.#backupIndex = undefined;
    }
  }

  /** The newest members in the log of this node, committed or not. */
  get members(): Members {
    return this.#driver.raft.log.members;
  }

  /** The option `release` of each other member; undefined for those that were not heard yet. */
  get releases(): ReadonlyMap<NodeId, Uint8Array | undefined> {
    return this.#handshakes.releases;
  }

  /** @internal About the log time now, in ms. */
  get logTimeMs(): number {
    return this.#ticks.logTimeMs;
  }

  /** Requests other members or another leader; refused unless this node leads. */
  request(input: Extract<Input, { kind: "change-members" | "transfer" }>): StepResult {
    if (input.kind === "transfer") this.#ticks.beforeLeaving();
    return this.#driver.step(input);
  }

  status(): ReplicaStatus {
    const { identity, wal, snapshots } = this.#store;
    const { raft, catchUp } = this.#driver;
    const now = this.#driver.now();
    const snapshotIndex = snapshots.newest()?.index ?? 0;
    const snapshotFailure = this.#snapshots.failure;
    const damaged = snapshots.damaged.at(-1)?.error.message;
    const progress = snapshotProgress(raft, this.#chunks.incomingBytes, this.#snapshots.taking);
    const status: StatusDraft = {
      clusterId: identity.clusterId,
      format: this.#handshakes.format,
      state: this.#state,
      walBytes: wal.usedBytes,
      snapshotIndex,
      snapshotBytes: snapshotIndex === 0 ? 0 : snapshots.bytesOf(snapshotIndex),
      waitingProposals: this.#proposals.size,
      waitingReads: this.#reads.pending,
      waitingWrites: this.#disk.pending,
      isDiskFull: wal.isWaitingForSpace,
      waitingEntries: this.#pump.pending,
      waitingSnapshots: this.#snapshots.pending + this.#chunks.pending,
      waitingBytes:
        this.#proposals.unsentBytes +
        this.#disk.pendingBytes +
        this.#pump.pendingBytes +
        this.#chunks.waitingBytes,
      refusedPackets: this.#receiver.refusedPackets,
      // At the start, this would make the call take a hundred times as long on Node 20.
      ...coreStatus(raft, now),
    };
    if (this.#failure !== undefined) status.failure = this.#failure.message;
    if (catchUp.ledAt !== undefined) status.leaderHeardMsAgo = now - catchUp.ledAt;
    if (progress !== undefined) status.snapshotProgress = progress;
    if (snapshotFailure !== undefined) status.snapshotFailure = snapshotFailure;
    if (damaged !== undefined) status.damagedSnapshot = damaged;
    if (this.#damage !== undefined) status.lostData = this.#damage.message;
    const trouble = troubleOf(status, {
      raft,
      network: this.#options.network,
      now,
      waiting: this.#handshakes.trouble,
      overdue: catchUp.overdue(status.applied, now),
      busySince: this.#pump.busySince,
      lastSlice: this.#pump.lastSlice,
    });
    if (trouble !== undefined) status.trouble = trouble;
    return status;
  }

  /** How far a peer is behind this leader if it has the log up to `index`. */
  lagAfter(index: Index): Lag {
    return lagAfter(this.#driver.raft, index);
  }

  /** The terms of the entries in the log, oldest first. */
  termRuns(): readonly TermRun[] {
    return termRuns(this.#driver.raft.log);
  }

  /**
   * Stops the replica. New proposals and reads are refused, pending ones get up to `graceMs` to
   * end, and a leader hands over to another node. Then finishes queued disk work, and closes
   * network and log. `graceMs` is `electionTimeoutMaxMs` by default; with 0 all ends at once.
   * Further calls return the same promise.
   */
  close({ graceMs }: { readonly graceMs?: number } = {}): Promise<void> {
    this.#closing ??= this.#close(graceMs ?? this.#options.config.electionTimeoutMaxMs);
    return this.#closing;
  }

  #makePump(snapshot: SnapshotMeta | undefined, machineHas: Index): ApplyPump<R> {
    const { snapshots } = this.#store;
    const open = async (meta: SnapshotMeta): Promise<AsyncIterable<Uint8Array>> => {
      await this.#disk.installed(meta.index);
      return snapshots.stream(meta.index);
    };
    const start = snapshot ?? { index: 0, term: 0, time: 0 };
    return new ApplyPump<R>(
      { ...this.#options, open, start, machineHas },
      {
        core: this.#driver,
        snapshots: this.#snapshots,
        sessions: this.#sessions,
        outcomes: this.#outcomes,
        reads: this.#reads,
        localState: this.#localState,
        probe: this.#options.probe,
      },
    );
  }

  #start(raft: Raft): void {
    const { probe } = this.#options;
    const { snapshot } = raft;
    this.#store.snapshots.isSending = (index) =>
      index === this.#backupIndex || isSendingSnapshot(raft, index);
    this.#sessions.watcher = this.#outcomes;
    probe?.opened?.(raft);
    if (snapshot !== undefined) probe?.restored?.(snapshot);
    const parts = {
      disk: this.#disk,
      pump: this.#pump,
      chunks: this.#chunks,
      proposer: this.#proposer,
      clients: this.clients,
      ticks: this.#ticks,
      handshakes: this.#handshakes,
      reads: this.#reads,
      readIndex: this.#readIndex,
    };
    this.#driver.start(parts, this.#receiver);
    if (raft.commit > raft.applied) this.#driver.requestTurn();
    // After a crash or a change of options, the log may be longer than necessary.
    if (snapshot !== undefined) this.#snapshots.saved(snapshot.index);
  }

  async #close(graceMs: number): Promise<void> {
    if (this.#state === "running" && graceMs > 0) await this.#settle(graceMs);
    if (this.#state === "running") {
      this.#state = "closed";
      this.#options.probe?.ended?.(undefined);
    }
    const halted = this.#halt("closed", CLOSED);
    try {
      await this.#options.network.close();
    } finally {
      await halted;
      await this.#appliedFile.close({ sync: this.#state === "closed" });
      await closeStore(this.#store);
    }
  }

  /** Hands leadership over, and lets pending work end (transfer-6). */
  async #settle(graceMs: number): Promise<void> {
    const { clock } = this.#options;
    const { raft } = this.#driver;
    this.#proposer.refuseNew(CLOSED);
    this.#reads.refuseNew(CLOSED);
    // Refused unless this node leads and another can take over.
    const isHandingOver = this.request({ kind: "transfer" }).ok;
    const { lastIndex } = raft.log;
    const { wal } = this.#store;
    // Without space on the disk, commands may never end.
    const isBusy = (): boolean =>
      (this.#proposals.size > 0 && !wal.isWaitingForSpace) ||
      this.#reads.pending > 0 ||
      // The last tick must still be given to the disk.
      (raft.role.kind === "leader" && raft.written < lastIndex) ||
      (isHandingOver && !hasSuccessor(raft));
    const end = clock.now() + graceMs;
    while (this.#state === "running" && isBusy() && clock.now() < end) {
      await sleep(clock, LOOK_MS);
    }
  }

  /** Stops the replica after an error, and leaves the disk as it is. */
  #fail(error: Error): void {
    this.#state = "failed";
    this.#failure = error;
    this.#options.probe?.ended?.(error);
    void this.#halt("failed", `The replica has failed: ${error.message}`);
    this.#options.network.close().catch(() => {});
    if (this.#isOpen) this.#options.onFailure?.(error);
  }

  /** Ends all activity. Resolves when the disk work in flight is finished too. */
  async #halt(reason: "closed" | "failed", message: string): Promise<void> {
    this.#driver.stop();
    this.#pump.stop();
    this.#localState.stop();
    this.#proposer.end(reason, message);
    this.#store.wal.stopWaitingForSpace();
    this.clients.end(reason, message);
    this.#reads.end(reason, message);
    await Promise.all([this.#snapshots.stop(message), this.#chunks.stop(), this.#disk.idle()]);
  }

  #requireRunning(): void {
    if (this.#state !== "running") {
      throw new SnapshotRefusedError(`The replica is ${this.#state}`);
    }
  }
}
