/**
 * Keeps backups on the data's volume out of the space that the store needs (recovery-11). The store
 * stops taking writes when its volume runs short, so the member gives up its older backups first.
 */

import { DiskError, type Replica } from "@holdfast/replica";
import type { Budget } from "../basics/budget.ts";
import { usableDiskBytes } from "../self-checks/headroom.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import type { BackupFiles } from "./backup-files.ts";
import type { TargetDisk } from "./backup-options.ts";

interface Parts {
  readonly replica: Pick<Replica<unknown>, "space" | "status">;
  readonly machine: Pick<MemberMachine, "store">;
  readonly target: Pick<TargetDisk, "sharesVolume">;
  readonly files: BackupFiles;
  readonly budget:
    | Pick<Budget, "snapshotEveryBytes" | "segmentBytes" | "leftFreeBytes">
    | undefined;
  readonly warn: (text: string) => void;
}

/** A member that returns after a long absence has this many snapshots beside its next one. */
const SNAPSHOTS = 2;
/** The log may grow to this many intervals and segments. */
const LOG_STEPS = 3;
/** Backups stay if removing them would free less than this share of the missing space. */
const USEFUL_SHARE = 0.1;
const REMEDY = "enlarge the volume, or put the backups on another one";

export class SharedVolume {
  readonly #parts: Parts;
  /** The log of one interval between snapshots, and its next segment. */
  readonly #stepBytes: number;
  /** The number of backups at which none was removed. Only the next backup tries that again. */
  #stuckAt = 0;

  constructor(parts: Parts) {
    const { snapshotEveryBytes = 0, segmentBytes = 0 } = parts.budget ?? {};
    this.#parts = parts;
    this.#stepBytes = snapshotEveryBytes + segmentBytes;
  }

  get isShared(): boolean {
    return this.#parts.target.sharesVolume === true;
  }

  /** Whether `makeSpace` has work, as the store or other files have grown since the last backup. */
  get isCrowded(): boolean {
    const { count } = this.#parts.files;
    return this.isShared && count > 1 && count !== this.#stuckAt && this.#missingBytes(0) > 0;
  }

  /**
   * Removes old backups until the store would keep its space beside a new one of this size. The
   * newest good backup stays in any case. Call it after `BackupFiles.find`.
   */
  async makeSpace(bytes: number): Promise<void> {
    const { files, warn } = this.#parts;
    const isEnough = (): boolean => this.#missingBytes(bytes) <= 0;
    this.#stuckAt = 0;
    if (!this.isShared || files.count <= 1 || isEnough()) return;
    this.giveUp();
    if ((await files.bytesOfOld()) < USEFUL_SHARE * this.#missingBytes(bytes)) return;
    if ((await files.makeSpace(isEnough)).removed === 0) return;
    this.#stuckAt = 0;
    warn(`keeps fewer backups than keep says, because its data needs the space: ${REMEDY}`);
  }

  /** Until the next backup, `isCrowded` is false. */
  giveUp(): void {
    this.#stuckAt = this.#parts.files.count;
  }

  /** Throws `DiskError` if a backup of this size would stop the writes of the store. */
  checkFits(bytes: number): void {
    if (!this.isShared || this.#spareBytes - bytes >= this.#stepBytes) return;
    // A backup that replaces another one may borrow the space that is otherwise left free.
    const { files, replica } = this.#parts;
    if (files.count > 0 && replica.space.reserve.spareBytes - bytes >= this.#stepBytes) return;
    const size = `${Math.ceil(bytes / 1e5) / 10} MB`;
    throw new DiskError("no-space", `The data needs the space for a backup of ${size}; ${REMEDY}`);
  }

  get #spareBytes(): number {
    const { replica, machine, budget } = this.#parts;
    replica.space.reserve.measure();
    return usableDiskBytes(replica, machine.store.store, budget);
  }

  #missingBytes(backupBytes: number): number {
    const { snapshotBytes } = this.#parts.replica.status();
    return backupBytes + SNAPSHOTS * snapshotBytes + LOG_STEPS * this.#stepBytes - this.#spareBytes;
  }
}
