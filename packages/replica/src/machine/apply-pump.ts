/**
 * Applies committed entries to the state machine in short time slices, so that a slow one never
 * delays a heartbeat (fault:machine-slow, G10). It alone decides when the state machine is
 * called (E8).
 */

import type { Entry, Index, SnapshotMeta } from "@holdfast/raft";
import { assert, entryBytes, sometimes } from "@holdfast/raft";
import type { Moment } from "../basics/machine.ts";
import { BrokenInvariantError, machineFailure } from "../errors.ts";
import { ENTRY_DELAY_MS, maybe, SNAPSHOT_DELAY_MS } from "../maybe.ts";
import type { Clock, Timer } from "../ports.ts";
import type { Probe } from "../probe.ts";
import type { AdmissionQueue } from "../requests/admission-queue.ts";
import type { Outcomes } from "../requests/outcomes.ts";
import type { Reads } from "../requests/reads.ts";
import { isError } from "../sandbox.ts";
import type { Sessions } from "../sessions/sessions.ts";
import type { IdleSpan } from "../store/applied-file.ts";
import type { Core } from "../turn/core.ts";
import type { LocalSnapshots } from "./local-snapshots.ts";
import type { HookedMachine } from "./machine-hooks.ts";
import { restoreMachine } from "./restore-machine.ts";
import { applySkip } from "./skip.ts";

/** The core, and the parts that are notified of applied entries. */
export interface PumpParts<R> {
  readonly core: Pick<Core, "step" | "fail" | "broken">;
  readonly snapshots: Pick<LocalSnapshots<R>, "count" | "restored" | "takeIfDue" | "advanced">;
  readonly sessions: Sessions<R>;
  readonly outcomes: Pick<Outcomes<R>, "applied" | "passed" | "restored">;
  readonly reads: Pick<Reads, "applied">;
  readonly localState: { applied(at: Moment): void; applying(at: Moment): void };
  readonly admission?: Pick<AdmissionQueue, "noteCost">;
  readonly probe?: Pick<Probe, "applied" | "restored"> | undefined;
}

export interface PumpOptions<R> {
  readonly machine: HookedMachine<R>;
  readonly clock: Clock;
  /** Maximum time slice of the state machine, in milliseconds. One `apply` may exceed it. */
  readonly applySliceMs: number;
  /** Opens the payload of a snapshot, after waiting for its installation. */
  readonly open: (meta: SnapshotMeta) => Promise<AsyncIterable<Uint8Array>>;
  /** The last entry in the state at the start. */
  readonly start: Moment;
  /** The state machine has kept its state up to here itself. It is given only later commands. */
  readonly machineHas: Index;
  /** Called before a run of entries. If it returns a promise, they wait for it. */
  readonly beforeEntries?: (() => Promise<void> | undefined) | undefined;
  /** Called at each entry that is not a command for the machine. */
  readonly onIdle?: ((span: IdleSpan) => void) | undefined;
}

interface Batch {
  readonly entries: readonly Entry[];
  next: number;
}

/** A batch keeps all its entries in memory until its end, so a long replay is split. */
const BATCH_ENTRIES_MAX = 10_000;
/** After a time slice of this length, other work may take up to half as long. */
const LONG_SLICE_MS = 20;
/** A time slice grows to at most this many times its usual length. */
const SLICE_GROWTH_MAX = 4;
/** A turn of the event loop that is shorter than this has found nothing to do. */
const IDLE_TURN_MS = 0.05;

/** A queue of entries to apply and snapshots to restore, processed in order. */
export class ApplyPump<R> {
  /** The cluster format in the current state of the machine. The sessions may be ahead of that. */
  format: number;
  readonly #options: PumpOptions<R>;
  readonly #parts: PumpParts<R>;
  readonly #queue: (Batch | SnapshotMeta)[] = [];
  /** The last entry in the current state. */
  #at: Moment;
  /** The applied index that the core knows. */
  #reported: Index;
  /** The machine was given no command and no snapshot after this entry. */
  #lastCommand: Index;
  #pendingBytes = 0;
  /** When the machine began the command or restore that it is busy with. Undefined if idle. */
  busySince: number | undefined;
  /** The last index of the snapshot that the machine is restoring. */
  restoring: Index | undefined;
  /** The last time slice that the machine used up. Nothing else ran in this process meanwhile. */
  lastSlice = { tookMs: 0, end: 0 };
  /** The command of the entry that was taken last, if it has one. */
  #command: Uint8Array | undefined;
  /** When the current time slice began. It spans batches, and promises that resolve at once. */
  #sliceBegan: number | undefined;
  /** How long other work has run since the last time slice. 0 if the machine was idle. */
  #pausedMs = 0;
  #rest: Timer | undefined;
  #isRunning = false;
  #isStopped = false;
  readonly #wake = (): void => this.resume();

  constructor(options: PumpOptions<R>, parts: PumpParts<R>) {
    this.#options = options;
    this.#parts = parts;
    this.#at = options.start;
    this.format = parts.sessions.format;
    this.#reported = options.start.index;
    this.#lastCommand = options.machineHas;
  }

  /** The last entry in the current state of the machine. */
  get at(): Moment {
    return this.#at;
  }

  /** Number of entries that wait to be applied. */
  get pending(): number {
    let count = 0;
    for (const work of this.#queue) if ("entries" in work) count += work.entries.length - work.next;
    return count;
  }

  /** Bytes of the entries that wait to be applied. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  restore(meta: SnapshotMeta): void {
    this.#queue.push(meta);
    this.resume();
  }

  apply(entries: readonly Entry[]): void {
    const isIdle = !this.#isRunning && !this.#isStopped && this.#queue.length === 0;
    this.#add(entries);
    // The last run has ended with the reads and the snapshot that were due before these entries.
    if (isIdle) void this.#run(this.#queue[0] as Batch);
    else this.resume();
  }

  /** Like `apply`, but after the current turn. */
  applySoon(entries: readonly Entry[]): void {
    this.#add(entries);
    this.#options.clock.soon(this.#wake);
  }

  /**
   * Starts processing the queue, unless it is running already. Also starts a snapshot that is due.
   */
  resume(): void {
    if (!this.#isRunning && !this.#isStopped) void this.#run();
  }

  /** Stops after the current call of the state machine. */
  stop(): void {
    this.#isStopped = true;
    this.#rest?.cancel();
    this.#queue.length = 0;
    this.#pendingBytes = 0;
  }

  #add(entries: readonly Entry[]): void {
    if (entries.length <= BATCH_ENTRIES_MAX) this.#queue.push({ entries, next: 0 });
    else {
      for (let at = 0; at < entries.length; at += BATCH_ENTRIES_MAX)
        this.#queue.push({ entries: entries.slice(at, at + BATCH_ENTRIES_MAX), next: 0 });
    }
    for (const entry of entries) this.#pendingBytes += entryBytes(entry);
  }

  /**
   * Stays synchronous unless there is a pause or a promise, so that results are returned in the
   * turn of the commit.
   */
  async #run(first?: Batch): Promise<void> {
    this.#isRunning = true;
    try {
      const begun = first && this.#sliceOnceReady(first);
      if (begun !== undefined) await begun;
      while (!this.#isStopped) {
        const wait = this.#next();
        if (wait === "idle") break;
        if (wait !== undefined) await wait;
      }
    } catch (error) {
      this.stop();
      this.#parts.core.broken(error);
    } finally {
      this.#sliceBegan = undefined;
      this.#pausedMs = 0;
      this.#isRunning = false;
    }
  }

  #next(): Promise<void> | undefined | "idle" {
    this.#parts.reads.applied(this.#at.index);
    // Before `machineHas` the state is newer than `#at`, and can't be saved as of there
    // (machine-4).
    const isInStep = this.#at.index >= this.#options.machineHas;
    const pause = isInStep ? this.#parts.snapshots.takeIfDue(this.#at) : undefined;
    if (pause !== undefined) return pause;
    if (this.#queue.length > 1) this.#skipToNewest();
    const work = this.#queue[0];
    if (work === undefined) return "idle";
    return "entries" in work ? this.#sliceOnceReady(work) : this.#restore(work);
  }

  #sliceOnceReady(batch: Batch): Promise<void> | undefined {
    return this.#options.beforeEntries?.() ?? this.#slice(batch);
  }

  /** Applies entries until the batch or the time slice ends, or `apply` returns a promise. */
  #slice(batch: Batch): Promise<void> | undefined {
    const { clock, applySliceMs } = this.#options;
    // A busy leader would otherwise spend its time on new entries, and never catch up on the old
    // ones. The callers on its followers wouldn't notice, while its own would time out.
    const sliceMs = Math.max(
      applySliceMs,
      Math.min(this.#pausedMs, SLICE_GROWTH_MAX * applySliceMs),
    );
    let now = clock.now();
    const began = this.#sliceBegan ?? now;
    this.#sliceBegan = began;
    if (now - began >= sliceMs && batch.next < batch.entries.length) return this.#pause();
    for (;;) {
      const entry = batch.entries[batch.next];
      if (entry === undefined) {
        this.#queue.shift();
        this.#report();
        return undefined;
      }
      const wait = this.#applyOne(batch, entry);
      if (wait !== undefined) {
        // The callers of the entries before get their results meanwhile.
        this.#parts.localState.applied(this.#at);
        this.#parts.localState.applying(entry);
        return wait;
      }
      if (this.#isStopped) return undefined;
      if (maybe?.("apply: rest after an entry")) {
        this.#report();
        return this.#delay(ENTRY_DELAY_MS);
      }
      const end = clock.now();
      this.#noteCost(end - now);
      now = end;
      const tookMs = end - began;
      if (tookMs >= sliceMs || maybe?.("apply: pause after an entry")) {
        this.lastSlice = { tookMs, end };
        sometimes("apply: other work runs between two entries");
        this.#report();
        return this.#pauseAfter(tookMs);
      }
    }
  }

  #noteCost(tookMs: number): void {
    if (this.#command !== undefined) this.#parts.admission?.noteCost(this.#command, tookMs);
    this.#command = undefined;
  }

  #applyOne(batch: Batch, entry: Entry): Promise<void> | undefined {
    assert(entry.index === this.#at.index + 1, "apply pump: gap");
    const { sessions } = this.#parts;
    const command = sessions.take(entry);
    this.#command = command;
    const isNew = entry.index > this.#options.machineHas;
    if (command === undefined || !isNew) {
      const { machine } = this.#options;
      if (isNew) applySkip(machine, entry);
      const { format } = sessions;
      const begun = format > this.format ? machine.beginFormat?.(format, this.format) : undefined;
      const isDue = isNew && entry.time >= (machine.deadline ?? Number.POSITIVE_INFINITY);
      return isDue || begun !== undefined
        ? this.#expire(batch, entry, begun)
        : this.#pass(batch, entry);
    }
    let result: R | Promise<R>;
    try {
      result = this.#options.machine.apply(command, entry);
    } catch (error) {
      this.#fail(machineFailure("applying a command", entry.index, error));
      return undefined;
    }
    if (isPromise(result)) return this.#awaitResult(batch, entry, result);
    this.#applied(batch, entry, result);
    return undefined;
  }

  /** The entry is not for the state machine. */
  #pass(batch: Batch, entry: Entry): undefined {
    const { machineHas, onIdle } = this.#options;
    if (entry.index > machineHas) onIdle?.({ lastCommand: this.#lastCommand, upTo: entry });
    this.#finish(batch, entry);
    this.#parts.outcomes.passed(entry);
  }

  /** `begun` is what the machine does first, because the entry begins a cluster format. */
  async #expire(batch: Batch, entry: Entry, begun?: Promise<void>): Promise<void> {
    this.busySince = this.#options.clock.now();
    try {
      const { machine } = this.#options;
      if (begun !== undefined) await begun;
      await machine.expire?.(entry);
      // The leader would append one entry after the other (log-time-4).
      if (entry.time >= (machine.deadline ?? Number.POSITIVE_INFINITY)) {
        throw new Error(`After expire, deadline must be later than ${entry.time}`);
      }
    } catch (error) {
      this.#fail(machineFailure("removing what has expired", entry.index, error));
      return;
    } finally {
      this.busySince = undefined;
    }
    if (this.#isStopped) return;
    this.#pass(batch, entry);
    this.#report();
  }

  async #awaitResult(batch: Batch, entry: Entry, pending: Promise<R>): Promise<void> {
    let result: R;
    this.busySince = this.#options.clock.now();
    try {
      result = await pending;
    } catch (error) {
      this.#fail(machineFailure("applying a command", entry.index, error));
      return;
    } finally {
      this.busySince = undefined;
    }
    if (this.#isStopped) return;
    this.#applied(batch, entry, result);
    this.#report();
  }

  #applied(batch: Batch, entry: Entry, result: R): void {
    this.#lastCommand = entry.index;
    this.#parts.sessions.applied(result);
    this.#finish(batch, entry);
    this.#parts.outcomes.applied(entry, result);
  }

  async #restore(meta: SnapshotMeta): Promise<void> {
    const { machine, open, machineHas } = this.#options;
    const { snapshots, sessions, probe, outcomes } = this.#parts;
    const isNew = meta.index >= Math.max(this.#at.index, machineHas);
    assert(isNew, "apply pump: snapshot goes back");
    if (maybe?.("apply: rest before a snapshot")) await this.#delay(SNAPSHOT_DELAY_MS);
    if (this.#isStopped) return;
    this.busySince = this.#options.clock.now();
    this.restoring = meta.index;
    try {
      await restoreMachine(machine, await sessions.restore(await open(meta), meta.index), meta);
    } catch (error) {
      // A newer snapshot may have replaced this one on disk meanwhile. Then restore that one.
      if (error instanceof BrokenInvariantError || !this.#skipToNewest()) this.#fail(error);
      return;
    } finally {
      this.busySince = undefined;
      this.restoring = undefined;
    }
    if (this.#isStopped) return;
    this.#queue.shift();
    this.#at = { index: meta.index, term: meta.term, time: meta.time };
    this.format = sessions.format;
    this.#lastCommand = meta.index;
    snapshots.restored(meta);
    probe?.restored?.(meta);
    outcomes.restored(meta, sessions);
    this.#report();
  }

  /**
   * Removes everything before the newest snapshot in the queue, if the queue starts with a
   * snapshot. True if anything was removed.
   */
  #skipToNewest(): boolean {
    const first = this.#queue[0];
    if (first === undefined || "entries" in first) return false;
    const newest = this.#queue.findLastIndex((work) => !("entries" in work));
    if (newest > 0) sometimes("apply: a snapshot is skipped for a newer one");
    for (const work of this.#queue.splice(0, newest)) {
      if ("entries" in work)
        for (const entry of work.entries) this.#pendingBytes -= entryBytes(entry);
    }
    return newest > 0;
  }

  #finish(batch: Batch, entry: Entry): void {
    batch.next++;
    this.#at = entry;
    this.format = this.#parts.sessions.format;
    const bytes = entryBytes(entry);
    this.#pendingBytes -= bytes;
    this.#parts.snapshots.count(bytes);
    this.#parts.probe?.applied?.(entry);
  }

  #fail(error: unknown): void {
    if (this.#isStopped) return;
    this.stop();
    this.#parts.core.fail(isError(error) ? error : new Error(String(error)));
  }

  #report(): void {
    if (this.#at.index === this.#reported) return;
    this.#reported = this.#at.index;
    this.#parts.localState.applied(this.#at);
    this.#parts.core.step({ kind: "applied", index: this.#reported });
    this.#parts.snapshots.advanced();
  }

  #pauseAfter(sliceMs: number): Promise<void> {
    return sliceMs < LONG_SLICE_MS ? this.#pause() : this.#pauseWhileBusy(sliceMs / 2);
  }

  /**
   * One turn of the event loop does only one step of each exchange, and Node accepts only one
   * connection in it. With one turn between slow commands, a renewal would take seconds.
   */
  async #pauseWhileBusy(forMsMax: number): Promise<void> {
    const { clock } = this.#options;
    const until = clock.now() + forMsMax;
    for (let began = clock.now(); began < until; began = clock.now()) {
      await this.#pause();
      if (clock.now() - began < IDLE_TURN_MS) return;
    }
  }

  /** Simulates a slow state machine. */
  #delay(restMs: number): Promise<void> {
    this.#sliceBegan = undefined;
    return new Promise((resolve) => {
      this.#rest = this.#options.clock.setTimer(restMs, resolve);
    });
  }

  #pause(): Promise<void> {
    this.#sliceBegan = undefined;
    const { clock } = this.#options;
    const began = clock.now();
    return new Promise((resolve) => {
      clock.soon(() => {
        this.#pausedMs = clock.now() - began;
        resolve();
      });
    });
  }
}

function isPromise<T>(value: T | Promise<T>): value is Promise<T> {
  return typeof value === "object" && value !== null && "then" in value;
}
