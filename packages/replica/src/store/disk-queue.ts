/**
 * Keeps disk work in order: a received snapshot is installed before the write that builds on it,
 * and no write overtakes another (H4, fault:snapshot-log-gap).
 */

import type { Index, SnapshotMeta, Write } from "@holdfast/raft";
import { assert, entryBytes, sometimes } from "@holdfast/raft";

/** The log and the snapshot store that do the work. */
export interface DiskTargets {
  readonly wal: { append(write: Write): Promise<void> };
  readonly snapshots: { install(meta: SnapshotMeta): Promise<void> };
  /** Says whether a write may go to the log yet. Without it, all may. */
  readonly gate?: WriteGate;
}

/** Makes a write, and all later ones, wait until the directory is ready for it. */
export interface WriteGate {
  holds(write: Write): boolean;
  /** Resolves when `write` may be stored. */
  open(write: Write): Promise<void>;
}

/** The events of the queue. */
export interface DiskQueueEvents {
  /** This write and all before it are on disk. Called in the order of `seq`. */
  durable(write: Write): void;
  /** Called at most once. `durable` isn't called afterwards. */
  diskFailed(doing: string, cause: unknown): void;
}

/**
 * A FIFO queue of snapshot installs and log writes. Log writes without a snapshot are passed on at
 * once, so that they share a sync.
 */
export class DiskQueue {
  readonly #targets: DiskTargets;
  readonly #events: DiskQueueEvents;
  /** Writes that wait for a snapshot to be installed, or for the gate. The first is the cause. */
  readonly #waiting: Write[] = [];
  readonly #idlers: (() => void)[] = [];
  readonly #installing: { readonly index: Index; readonly resolve: () => void }[] = [];
  #isBlocked = false;
  #hasFailed = false;
  #inFlight = 0;
  #lastSeq = 0;
  #pendingBytes = 0;

  constructor(targets: DiskTargets, events: DiskQueueEvents) {
    this.#targets = targets;
    this.#events = events;
  }

  /** Number of writes that are not on disk yet. */
  get pending(): number {
    return this.#inFlight + this.#waiting.length;
  }

  /** Size of the entries in these writes, in bytes. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Whether writes wait for a snapshot or the gate, so that the log hasn't been given them yet. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  push(write: Write): void {
    assert(write.seq > this.#lastSeq, "disk queue: sequence");
    this.#lastSeq = write.seq;
    if (this.#hasFailed) return;
    const bytes = bytesOf(write);
    this.#pendingBytes += bytes;
    if (this.#isBlocked) {
      sometimes("disk queue: a write waits for a snapshot");
      this.#waiting.push(write);
    } else if (write.snapshot === undefined && this.#targets.gate?.holds(write) !== true) {
      this.#append(write, bytes);
    } else {
      this.#waiting.push(write);
      void this.#unblock();
    }
  }

  /** Resolves when nothing is pending, or after a failure. */
  async idle(): Promise<void> {
    while (this.pending > 0 && !this.#hasFailed) await this.#nextWrite();
  }

  /**
   * Resolves when the snapshot at `index` is installed, or was not in the queue. Never resolves
   * after a failure.
   */
  installed(index: Index): Promise<void> {
    const isDue = this.#waiting.some((write) => write.snapshot?.index === index);
    if (!isDue) return this.#hasFailed ? new Promise(() => {}) : Promise.resolve();
    return new Promise((resolve) => {
      this.#installing.push({ index, resolve });
    });
  }

  #append(write: Write, bytes = bytesOf(write)): void {
    this.#inFlight++;
    this.#targets.wal.append(write).then(
      () => {
        this.#inFlight--;
        this.#pendingBytes -= bytes;
        if (this.#hasFailed) return;
        this.#events.durable(write);
        if (this.#idlers.length > 0) this.#wakeIdlers();
      },
      (error: unknown) => {
        this.#inFlight--;
        this.#fail("writing the log", error);
      },
    );
  }

  /**
   * Processes the waiting writes. A snapshot is installed only when everything promised before it
   * is on disk.
   */
  async #unblock(): Promise<void> {
    this.#isBlocked = true;
    for (let write = this.#waiting[0]; write !== undefined; write = this.#waiting[0]) {
      if (write.snapshot !== undefined && !(await this.#install(write.snapshot))) break;
      const { gate } = this.#targets;
      if (gate?.holds(write) === true && !(await this.#open(gate, write))) break;
      this.#waiting.shift();
      this.#append(write);
      if (write.snapshot !== undefined) this.#wakeInstalled(write.snapshot.index);
    }
    this.#isBlocked = false;
  }

  async #install(meta: SnapshotMeta): Promise<boolean> {
    if (this.#inFlight > 0) sometimes("disk queue: a snapshot waits for earlier writes");
    while (this.#inFlight > 0 && !this.#hasFailed) await this.#nextWrite();
    if (this.#hasFailed) return false;
    try {
      await this.#targets.snapshots.install(meta);
    } catch (error) {
      this.#fail("installing a snapshot", error);
    }
    return !this.#hasFailed;
  }

  async #open(gate: WriteGate, write: Write): Promise<boolean> {
    await gate.open(write).catch((error: unknown) => this.#fail("raising the format", error));
    return !this.#hasFailed;
  }

  #fail(doing: string, error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#waiting.length = 0;
    this.#events.diskFailed(doing, error);
    this.#wakeIdlers();
  }

  /** Resolves when the next write in flight has ended. */
  #nextWrite(): Promise<void> {
    return new Promise((resolve) => {
      this.#idlers.push(resolve);
    });
  }

  #wakeInstalled(index: Index): void {
    for (const { resolve } of this.#installing.filter((one) => one.index === index)) resolve();
    const rest = this.#installing.filter((one) => one.index !== index);
    this.#installing.splice(0, this.#installing.length, ...rest);
  }

  #wakeIdlers(): void {
    for (const wake of this.#idlers.splice(0)) wake();
  }
}

function bytesOf({ entries }: Write): number {
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return bytes;
}
