/** The option `backup`, and what a host adds to it. */

import type { Disk, DiskFile } from "@holdfast/replica";

/** Backups that a member writes by itself. */
export interface BackupOptions {
  /**
   * Directory for the files, best on another volume than the data. It must exist: one that is
   * missing may be a volume that isn't mounted. Members and clusters may share it.
   */
  readonly dir: string;
  /** Time between two backups, in ms. Default 3,600,000, an hour. */
  readonly everyMs?: number | undefined;
  /** The member removes its oldest backups beyond this many. Default 24. */
  readonly keep?: number | undefined;
  /**
   * If all founders start with empty directories, they restore the newest backup that one of them
   * has. Default false: they wait for you to restore it, and found no empty cluster either.
   */
  readonly restore?: boolean | undefined;
}

export const BACKUP_DEFAULTS = { everyMs: 3_600_000, keep: 24 } as const;

/** What `status()` says about the backups of a member. */
export interface BackupStatus {
  /** Path of the last good backup. Absent if there is none. */
  readonly file?: string;
  /** Time since it was written or found to be current, or else since the start, in ms. */
  readonly ageMs: number;
  readonly everyMs: number;
  /** Attempts that have failed since the start. */
  readonly failures: number;
  /** Why the last attempt has failed. Absent after a success. */
  readonly failure?: string;
}

/** A write may fail as late as the next `sync`. */
export type TargetFile = Omit<DiskFile, "truncate">;

/** The disk port for a directory that others use too. Any call may fail or never return. */
export interface TargetDisk extends Omit<Disk, "open" | "create"> {
  /** Whether it is on the same volume as the data directory. Valid after `list`. */
  readonly sharesVolume?: boolean;
  open(name: string): Promise<TargetFile>;
  create(name: string): Promise<TargetFile>;
  /** No call follows. Doesn't wait for those in flight. */
  close?(): void;
}

export interface HostedBackups extends Omit<BackupOptions, "dir"> {
  readonly target: TargetDisk;
  /** For people. With an empty name, the directory. */
  readonly pathOf: (name: string) => string;
}
