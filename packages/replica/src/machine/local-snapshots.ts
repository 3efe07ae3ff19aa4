/**
 * Takes snapshots of the local state machine (§7): reads the state, saves it, and lets the core
 * compact the log.
 */

import type { Index, Members, RaftConfig, SnapshotMeta } from "@holdfast/raft";
import { assert, sometimes } from "@holdfast/raft";
import type { Moment, Position } from "../basics/machine.ts";
import { SnapshotFailedError, SnapshotRefusedError } from "../errors.ts";
import type { LogRetention } from "../housekeeping/log-retention.ts";
import type { LogWindow } from "../housekeeping/log-window.ts";
import { maybe } from "../maybe.ts";
import type { FilledOptions } from "../options.ts";
import { DiskError, isFull } from "../ports.ts";
import type { Sessions } from "../sessions/sessions.ts";
import { withPart } from "../sessions/snapshot-part.ts";
import { keepDamaged } from "../store/packs/keep-damaged.ts";
import type { PackFiles, Piece, Pieces } from "../store/packs/pack.ts";
import type { SnapshotStore } from "../store/snapshots/snapshot-store.ts";
import type { Core } from "../turn/core.ts";
import type {
  HookedMachine,
  SnapshotReason,
  SnapshotRequests,
  SnapshotRuling,
} from "./machine-hooks.ts";
import { Slicer } from "./slicer.ts";
import { type Rank, SnapshotSchedule } from "./snapshot-schedule.ts";

/** After this time a follower counts as down, not as busy or paused. */
const SILENT_MS = 5000;

/** An option that only the simulator sets, to size its disks. */
interface MeasuringOptions {
  /** Gets the size of each snapshot with its packs, also of one that doesn't fit on the disk. */
  readonly onSnapshotRead?: (bytes: number) => void;
}

interface Parts {
  readonly retention: LogRetention;
  readonly window: LogWindow;
  /** The note of applied entries, which keeps the node's term while the log lacks it. */
  readonly note: { readonly isTermSaved: boolean; saveTerm(): Promise<void> };
  /** Has `takeIfDue` called, at once or after the entry that is being applied. */
  readonly wake: () => void;
}

interface Waiter {
  readonly reason: SnapshotReason;
  readonly resolve: (index: Index) => void;
  readonly reject: (error: Error) => void;
}

export class LocalSnapshots<R> implements SnapshotRequests {
  /** Why the last snapshot could not be saved; undefined after a success. */
  failure: string | undefined;
  /** The last snapshot of the machine's state didn't fit on the disk. */
  lacksSpace = false;
  /** The size of the applied entries that no durable snapshot covers. */
  unsavedBytes = 0;
  readonly #core: Core;
  readonly #store: SnapshotStore;
  readonly #retention: LogRetention;
  readonly #window: LogWindow;
  readonly #note: Parts["note"];
  readonly #machine: HookedMachine<R>;
  readonly #sessions: Sessions<R>;
  readonly #options: FilledOptions<R>;
  readonly #schedule: SnapshotSchedule;
  readonly #slicer: Slicer;
  readonly #wake: () => void;
  readonly #waiters: Waiter[] = [];
  #saving: Promise<void> = Promise.resolve();
  /** Index of the snapshot that is being taken. */
  taking: Index | undefined;
  #isStopped = false;
  /** A durable snapshot from `compact` whose last entry is still being applied. */
  #savedAhead: Moment | undefined;

  constructor(
    core: Core,
    store: SnapshotStore,
    sessions: Sessions<R>,
    options: FilledOptions<R>,
    { retention, window, note, wake }: Parts,
  ) {
    const { clock, applySliceMs, snapshotEveryEntries, snapshotEveryBytes, config } = options;
    const { raft } = core;
    this.#core = core;
    this.#store = store;
    this.#retention = retention;
    this.#window = window;
    this.#note = note;
    this.#wake = wake;
    this.#machine = options.machine;
    this.#sessions = sessions;
    this.#options = options;
    this.#slicer = new Slicer(clock, applySliceMs);
    this.#schedule = new SnapshotSchedule(
      { everyEntries: snapshotEveryEntries, everyBytes: snapshotEveryBytes },
      {
        machine: this.#machine,
        rank: () => rankOf(raft.log.members, config),
        newestBytes: () => store.bytesOf(store.newest()?.index ?? 0),
        hasLateFollower: () => hasLateFollower(core),
      },
    );
    const { snapshot } = raft;
    // If the snapshot came from the leader, the log starts at its index.
    const isLocal = snapshot !== undefined && retention.startIndex < snapshot.index;
    this.#schedule.restart(snapshot?.index ?? 0, isLocal);
    this.#machine.attachSnapshots?.(this);
  }

  /** Number of snapshots that are requested or being taken, without those that are deferred. */
  get pending(): number {
    const waiting = this.#waiters.filter(({ reason }) => this.#ruleOn(reason).kind !== "defer");
    return waiting.length + (this.taking === undefined ? 0 : 1);
  }

  /** Whether a snapshot may be taken before it is due, to shorten the log on a full disk. */
  get mayTakeEarly(): boolean {
    const { snapshotEveryEntries, snapshotEveryBytes } = this.#options;
    return snapshotEveryEntries + snapshotEveryBytes > 0 && this.#ruleOn("space").kind === "take";
  }

  /** Counts an applied entry of this size. */
  count(bytes: number): void {
    this.#schedule.count(bytes);
    this.unsavedBytes += bytes;
  }

  /** The state machine was restored from another node's snapshot. */
  restored({ index }: Position): void {
    this.failure = undefined;
    this.lacksSpace = false;
    this.unsavedBytes = 0;
    this.#schedule.restart(index, false);
  }

  /**
   * Called between two applies. Starts a snapshot if one is due or requested, and the machine
   * allows it. Then no entry may be applied until the promise resolves.
   */
  takeIfDue(at: Moment): Promise<void> | undefined {
    if (this.taking !== undefined || this.#isStopped) return undefined;
    const { due } = this.#schedule;
    const isDue = due !== undefined && this.#ruleOn(due).kind === "take";
    const isRequested = this.#waiters.length > 0;
    const isWanted =
      isDue ||
      isRequested ||
      (maybe?.("snapshots: take one that is not due") && this.#ruleOn("caller").kind === "take");
    if (!isWanted) return undefined;
    const waiters = this.#admitWaiters();
    if (!isDue && isRequested && waiters.length === 0) return undefined;
    if (isDue) this.#schedule.next(at.index);
    const newest = this.#store.newest()?.index ?? 0;
    if (at.index <= newest) {
      this.lacksSpace = false;
      for (const waiter of waiters) waiter.resolve(newest);
      return undefined;
    }
    return this.#take(at, waiters);
  }

  request(reason: SnapshotReason): Promise<Index> {
    return new Promise((resolve, reject) => {
      if (this.#isStopped) throw new SnapshotRefusedError("The member has stopped");
      this.#waiters.push({ reason, resolve, reject });
      this.#wake();
    });
  }

  reconsider(): void {
    if (this.#waiters.length > 0) this.#wake();
  }

  /** See `Replica.compact`. */
  async compact(index: Index, chunks: Iterable<Uint8Array>): Promise<void> {
    const { log, handed } = this.#core.raft;
    if (!Number.isSafeInteger(index) || index < 0 || index > handed) {
      throw new SnapshotRefusedError(
        `Index ${index} is not applied yet, the last one is ${handed}`,
      );
    }
    if (index <= log.startIndex) return;
    const isUnloaded = index <= log.unloadedTo;
    const time = isUnloaded ? 0 : log.at(index).time;
    const meta = this.#metaOf({ index, term: log.termAt(index), time });
    const whole = withPart(this.#sessions.save(index), chunks);
    const slices = this.#slicer.slice(whole, () => this.#isStopped);
    const save = isUnloaded ? this.#saveUnloaded : this.#save;
    const saved = this.#saving.then(() => save.call(this, meta, slices));
    this.#saving = saved.catch(() => {});
    await saved;
  }

  /** A snapshot up to `at` is durable. The core may compact its log once that is applied. */
  saved(at: Moment): void {
    this.failure = undefined;
    this.lacksSpace = false;
    if (at.index <= this.#core.raft.applied) this.#retention.snapshotTaken(at);
    else if (at.index > (this.#savedAhead?.index ?? 0)) this.#savedAhead = at;
  }

  /** The applied index of the core has grown. */
  advanced(): void {
    const at = this.#savedAhead;
    if (at === undefined || at.index > this.#core.raft.applied) return;
    this.#savedAhead = undefined;
    this.saved(at);
  }

  /**
   * Starts no new snapshot, and ends the current one at its next chunk. Resolves when the disk
   * is idle.
   */
  stop(message: string): Promise<void> {
    this.#isStopped = true;
    for (const waiter of this.#waiters.splice(0)) waiter.reject(new SnapshotRefusedError(message));
    return this.#saving;
  }

  #ruleOn(reason: SnapshotReason): SnapshotRuling {
    const ruling = this.#machine.ruleOnSnapshot?.(reason) ?? { kind: "take" };
    const isVital = reason === "log-limit" || reason === "repair" || reason === "space-retry";
    assert(!isVital || ruling.kind !== "defer", "snapshots: a vital one is deferred");
    return ruling;
  }

  /** Returns the waiters whose snapshot may be taken now. Only the deferred ones stay. */
  #admitWaiters(): readonly Waiter[] {
    const admitted: Waiter[] = [];
    for (const waiter of this.#waiters.splice(0)) {
      const ruling = this.#ruleOn(waiter.reason);
      if (ruling.kind === "refuse") waiter.reject(new SnapshotRefusedError(ruling.why));
      else (ruling.kind === "take" ? admitted : this.#waiters).push(waiter);
    }
    return admitted;
  }

  #metaOf({ index, term, time }: Moment): SnapshotMeta {
    return { index, term, time, members: this.#core.raft.log.membersAt(index) };
  }

  /**
   * Resolves when entries can be applied again: the last chunk has been read, or the state machine
   * has called `resume`.
   */
  #take(at: Moment, waiters: readonly Waiter[]): Promise<void> {
    const meta = this.#metaOf(at);
    this.taking = meta.index;
    return new Promise((resume) => {
      const saved = this.#saving.then(() => this.#save(meta, this.#read(meta.index, resume)));
      this.#saving = saved
        .then(
          () => {
            for (const waiter of waiters) waiter.resolve(meta.index);
          },
          (error: Error) => {
            this.lacksSpace = isFull(error.cause);
            for (const waiter of waiters) waiter.reject(error);
          },
        )
        .then(() => {
          resume();
          this.taking = undefined;
          // The next snapshot may be due by now (E10).
          if (!this.#isStopped) this.#wake();
        });
    });
  }

  async *#read(index: Index, resume: () => void): AsyncGenerator<Piece> {
    const { packs } = this.#store;
    const isStopped = (): boolean => this.#isStopped;
    const files: PackFiles = {
      has: (pack) => packs.use(pack),
      keepDamaged: (pack) => keepDamaged(this.#store, pack),
      write: (chunks) => packs.write((id) => this.#slicer.slice(chunks(id), isStopped)),
      atEnd: (work) => {
        packs.atEnd = work;
      },
    };
    try {
      const sessions = this.#sessions.save(index);
      const state = this.#machine.saveWithPacks?.(resume, files) ?? this.#machine.snapshot(resume);
      let bytes = 0;
      for await (const piece of this.#slicer.slice(withPart(sessions, state), isStopped)) {
        bytes += piece.length;
        yield piece;
      }
      (this.#options as MeasuringOptions).onSnapshotRead?.(bytes);
    } finally {
      resume();
    }
  }

  /** Only the disk has the time of the snapshot's last entry. */
  async #saveUnloaded(meta: SnapshotMeta, chunks: Pieces): Promise<void> {
    const entry = await this.#window.read(meta.index).catch((cause: unknown) => {
      // The entry is gone if a newer snapshot has come meanwhile. Then nothing is saved anyway.
      if (meta.index <= (this.#store.newest()?.index ?? 0)) return meta;
      throw new SnapshotFailedError(meta.index, cause);
    });
    await this.#save({ ...meta, time: entry.time }, chunks);
  }

  async #save(meta: SnapshotMeta, chunks: Pieces): Promise<void> {
    if (this.#isStopped) throw new SnapshotRefusedError("The member has stopped");
    if (meta.index <= (this.#store.newest()?.index ?? 0)) return;
    const coveredBytes = this.unsavedBytes;
    try {
      await this.#store.save(meta, this.#note.isTermSaved ? chunks : this.#thenSaveTerm(chunks));
    } catch (cause) {
      const error = new SnapshotFailedError(meta.index, cause);
      if (!this.#isStopped) this.#failed(error);
      throw error;
    }
    this.unsavedBytes = Math.max(0, this.unsavedBytes - coveredBytes);
    if (this.#isStopped) return;
    this.#options.probe?.snapshotTaken?.(meta.index);
    this.saved(meta);
  }

  /**
   * Holds the end of a snapshot back until the current term is on disk, because a restart takes the
   * snapshot as committed (local-reads-4). The term goes into the note and not into the log, which
   * on a full disk waits for this very snapshot.
   */
  async *#thenSaveTerm(chunks: Pieces): AsyncGenerator<Piece> {
    yield* chunks;
    await this.#note.saveTerm();
  }

  /**
   * Keeps the log as it is after a full disk or an error of the state machine. Any other disk error
   * stops the replica.
   */
  #failed(error: SnapshotFailedError): void {
    this.failure = error.message;
    if (isFull(error.cause)) sometimes("snapshots: no space for a local one");
    else if (error.cause instanceof DiskError) {
      this.#core.diskFailed("saving a snapshot", error.cause);
    }
  }
}

/** The next snapshot drops the log up to the last one. */
function hasLateFollower(core: Core): boolean {
  const { role, snapshot } = core.raft;
  if (role.kind !== "leader" || snapshot === undefined) return false;
  const since = core.now() - SILENT_MS;
  return role.peers.some(({ match, heardAt }) => match < snapshot.index && heardAt > since);
}

/** Until the cluster is founded the log has no members. Then those of the options count. */
function rankOf({ voters }: Members, { id, members }: RaftConfig): Rank {
  const listed = voters.length > 0 ? voters : members.voters;
  return { place: Math.max(0, listed.indexOf(id)), voters: listed.length };
}
