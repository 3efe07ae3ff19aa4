/**
 * A disk in memory that loses what was not synced, fails on demand, and can crash at any operation.
 */

import { type Clock, type Disk, DiskError, type DiskFile } from "@holdfast/replica";
import type { Random } from "../random.ts";
import type { Process } from "../time/process.ts";
import { DiskCalls, injected } from "./calls.ts";
import type { Damage, DiskArea, DiskPlace } from "./damage.ts";
import { type DamageDone, type DamageOptions, damageFiles, isInArea } from "./damage.ts";
import { DirectoryState } from "./directory.ts";
import { DiskFaults } from "./faults.ts";
import { type FileOwner, SimFile } from "./file.ts";
import type { Inode, Keep } from "./inode.ts";
import type { DiskHooks, DiskWatcher, EffectHook, OperationHook } from "./operation.ts";

export interface SimDiskOptions {
  /** A seeded generator of numbers in [0, 1). Decides everything that faults leave to chance. */
  readonly random: () => number;
  /**
   * The clock of the device, not of a node. With it, syncs take `syncMs` and other operations
   * `faults.otherMs`. Without it, all operations end within a microtask.
   */
  readonly clock?: Clock | undefined;
  /** Draws how long the next sync takes, in ms. Default: `faults.currentSyncMs` plus jitter. */
  readonly syncMs?: (() => number) | undefined;
  /**
   * Maximum sum of file sizes in bytes. Writes beyond it fail with `no-space`. Default: no limit.
   */
  readonly capacityBytes?: number | undefined;
  /** Initial value of {@link SimDisk.beforeOperation}. */
  readonly onOperation?: OperationHook | undefined;
  /**
   * The process that uses the disk. It learns results as `io` events. After its death, operations
   * have no effect and their promises never settle.
   */
  readonly process?: Process | undefined;
  /** The state of the device, which tests can change at any time. Default: no faults. */
  readonly faults?: DiskFaults | undefined;
}

export interface CrashOptions {
  /** What happens to unsynced data. */
  readonly keep: Keep;
  /** Default: the generator of the disk. */
  readonly random?: (() => number) | undefined;
  /**
   * Exactly this many bytes of the latest unsynced write reach the device. See
   * {@link SimDisk.unsyncedWriteBytes}.
   */
  readonly tornBytes?: number | undefined;
}

/**
 * The `Disk` port in memory.
 *
 * After `crash` or `kill`, this disk and its files are dead. Every call, pending or new, fails with
 * code `closed`. With a process, promises never settle instead, and writes do nothing. The returned
 * disk is independent, so a dead disk can be crashed again in other ways.
 */
export class SimDisk implements Disk, FileOwner {
  readonly faults: DiskFaults;
  /** Informed about writes and syncs. Not passed on to the next disk. */
  watcher: DiskWatcher | undefined;
  /** @internal */
  readonly calls: DiskCalls;
  readonly #options: SimDiskOptions;
  readonly #state: DirectoryState;
  readonly #hooks: DiskHooks;
  #lastWritten: Inode | undefined;

  constructor(options: SimDiskOptions, state: DirectoryState = new DirectoryState()) {
    this.#options = options;
    this.#state = state;
    this.faults = options.faults ?? new DiskFaults();
    this.#hooks = { before: options.onOperation, after: undefined };
    if (options.capacityBytes !== undefined) this.faults.capacityBytes = options.capacityBytes;
    this.calls = new DiskCalls(options, this.faults, this.#hooks);
  }

  /** Called before each operation. Not passed on to the next disk. */
  set beforeOperation(hook: OperationHook | undefined) {
    this.#hooks.before = hook;
  }

  /** Called after each operation that took effect. Not passed on to the next disk. */
  set afterOperation(hook: EffectHook | undefined) {
    this.#hooks.after = hook;
  }

  /** Operations started so far. */
  get operations(): number {
    return this.calls.operations;
  }

  /** Successful syncs so far, of files and of the directory. */
  get syncs(): number {
    return this.calls.syncs;
  }

  /**
   * Operations that failed because of faults so far, including a full disk. Missing files
   * don't count.
   */
  get failures(): number {
    return this.calls.failures;
  }

  /** @internal See `Disk`. */
  get boot(): number {
    return this.#state.boot;
  }

  /** @internal See `Disk`. */
  freeBytes(): number {
    const { currentCapacityBytes: bytes } = this.faults;
    return Number.isFinite(bytes) ? Math.max(0, bytes - this.#state.usedBytes()) : bytes;
  }

  /** False after a crash, or when its process is dead. */
  get isAlive(): boolean {
    return this.calls.isAlive;
  }

  /**
   * Length of the latest write if no sync has covered it yet, else 0. A test can tear it after each
   * of these bytes.
   */
  get unsyncedWriteBytes(): number {
    return this.#lastWritten?.unsyncedWriteBytes ?? 0;
  }

  /** Simulates a power loss. Synced data survives; `keep` decides about the rest. */
  crash(options: CrashOptions, next: Partial<SimDiskOptions> = {}): SimDisk {
    this.calls.stop();
    const random = options.random ?? this.#options.random;
    const tornIn = options.tornBytes === undefined ? undefined : this.#lastWritten;
    const state = this.#state.afterPowerLoss(options.keep, random, (inode) =>
      inode.afterPowerLoss(options.keep, random, inode === tornIn ? options.tornBytes : undefined),
    );
    return new SimDisk(this.#nextOptions(next), state);
  }

  /**
   * The process dies, but the machine stays up. The page cache survives, and is no more durable
   * than before.
   */
  kill(next: Partial<SimDiskOptions> = {}): SimDisk {
    this.calls.stop();
    return this.copy(next);
  }

  /** An independent disk with the same content. This one remains usable. */
  copy(next: Partial<SimDiskOptions> = {}): SimDisk {
    return new SimDisk(this.#nextOptions(next), this.#state.afterKill());
  }

  /** This device with the files of another disk, as if a directory had been copied. */
  withFilesOf(other: SimDisk, next: Partial<SimDiskOptions> = {}): SimDisk {
    return new SimDisk(this.#nextOptions(next), other.#state.afterKill());
  }

  /** Sum of the lengths of all files, in bytes. */
  usedBytes(): number {
    return this.#state.usedBytes();
  }

  /** All names, sorted. Does not count as an operation. */
  names(): readonly string[] {
    return this.#state.names();
  }

  has(name: string): boolean {
    return this.#state.find(name) !== undefined;
  }

  /** The content that a reader sees now. Throws `not-found` if there is no such file. */
  bytesOf(name: string): Uint8Array {
    const inode = this.#find(name);
    return inode.read(0, inode.size);
  }

  /** Flips one bit of a stored file silently. */
  flipBit(name: string, offset: number, bit: number): void {
    this.#find(name).flipBit(offset, bit);
  }

  /**
   * Damages synced data of a stored file silently. Returns `undefined` if there is nothing to
   * damage. A disk that is in use must not get `truncate` or `misdirected-write`.
   */
  damage(
    area: DiskArea,
    place: DiskPlace,
    damage: Damage,
    random: Random,
    options: DamageOptions = {},
  ): DamageDone | undefined {
    return damageFiles(this.#state, { area, place, damage }, random, options);
  }

  /** Removes files durably, as if the device had lost them. Returns their names. */
  lose(area: DiskArea | "all"): readonly string[] {
    return this.#state.lose((name) => isInArea(name, area));
  }

  /** @internal */
  get state(): DirectoryState {
    return this.#state;
  }

  list(): Promise<readonly string[]> {
    return this.calls.run("list", "", () => this.#state.names());
  }

  open(name: string): Promise<DiskFile> {
    return this.calls.run("open", name, () => new SimFile(this, name, this.#find(name)));
  }

  create(name: string): Promise<DiskFile> {
    return this.calls.run("create", name, () => {
      return new SimFile(this, name, this.#state.create(name));
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.calls.run("rename", from, () => {
      this.#find(from);
      this.#state.rename(from, to);
    });
  }

  remove(name: string): Promise<void> {
    return this.calls.run("remove", name, () => this.#state.remove(name));
  }

  syncDirectory(): Promise<void> {
    return this.calls.sync(
      "sync-directory",
      "",
      () => this.#state.beginSync(),
      (point, code) => {
        if (code !== undefined) return;
        const names = this.#state.endSync(point);
        this.watcher?.directorySynced(names);
      },
    );
  }

  /** @internal */
  syncInode(inode: Inode, name: string): Promise<void> {
    return this.calls.sync(
      "sync",
      name,
      () => inode.beginSync(),
      (point, code) => {
        if (code !== undefined) {
          inode.failSync(point, this.faults.afterFailedSync, this.#options.random);
          return;
        }
        inode.endSync(point);
        this.watcher?.synced(inode.id, inode.stored());
      },
    );
  }

  /** @internal */
  writeTo(inode: Inode, name: string, position: number, bytes: Uint8Array): void {
    const { calls } = this;
    if (calls.isProcessDead()) return;
    this.#lastWritten = inode;
    const code = calls.start("write", name);
    if (calls.isProcessDead()) return;
    const length =
      code === undefined
        ? this.#fitting(inode, position, bytes.length)
        : Math.floor(this.#options.random() * bytes.length);
    inode.write(position, length === bytes.length ? bytes : bytes.subarray(0, length));
    this.watcher?.wrote(inode.id, position, length);
    if (code !== undefined) throw injected("write", name, code);
    if (length < bytes.length) {
      calls.failures += 1;
      throw new DiskError("no-space", `No space left to write ${name}`);
    }
    calls.completed("write", name);
    calls.isProcessDead(); // throws if the hook has crashed the disk
  }

  /** How many of the bytes fit on the disk. Existing parts of a file can always be overwritten. */
  #fitting(inode: Inode, position: number, length: number): number {
    const { currentCapacityBytes: capacityBytes } = this.faults;
    if (capacityBytes === Number.POSITIVE_INFINITY) return length;
    const growth = Math.max(0, position + length - inode.size);
    if (growth === 0) return length;
    const excess = this.#state.usedBytes() + growth - capacityBytes;
    return excess > 0 ? Math.max(0, length - Math.min(growth, excess)) : length;
  }

  #find(name: string): Inode {
    const inode = this.#state.find(name);
    if (inode === undefined) throw new DiskError("not-found", `No file named ${name}`);
    return inode;
  }

  #nextOptions(next: Partial<SimDiskOptions>): SimDiskOptions {
    const { onOperation: _on, capacityBytes: _capacity, faults: _faults, ...rest } = this.#options;
    return { faults: this.faults, ...rest, ...next };
  }
}
