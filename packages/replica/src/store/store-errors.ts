/** Errors about the log and the snapshots on disk. */

import type { Index } from "@holdfast/raft";
import { shareClasses } from "@holdfast/raft";
import { IdentityDamagedError } from "../basics/identity-errors.ts";
import { messageOf } from "../errors.ts";
import type { DiskErrorCode } from "../ports.ts";

/**
 * The write-ahead log is damaged in a way that a crash can't explain: durable bytes have changed,
 * or a file is missing. Nothing was modified. Restore the damaged file, or leave this member down,
 * as the others go on without it.
 */
export class WalDamagedError extends Error {
  readonly code = "WAL_DAMAGED";
  readonly file: string;
  /** Offset of the first bad record, in bytes. */
  readonly offset: number;
  readonly reason: string;

  constructor(file: string, offset: number, reason: string) {
    super(
      `Write-ahead log damaged at ${file}:${offset}: ${reason}: ` +
        "restore the file, or leave this member down. " +
        "If no majority is left, holdfast recover DIR saves what is sound",
    );
    this.name = "WalDamagedError";
    this.file = file;
    this.offset = offset;
    this.reason = reason;
  }
}

/** The log ends before an entry that was durable, so its last write is damaged and not torn. */
export class ShortLogError extends WalDamagedError {}

/** Describes damage that a node has survived. Its message would give advice that doesn't apply. */
export function describeDamage(error: Error): string {
  if (error instanceof IdentityDamagedError) return `${error.file} is damaged`;
  if (error instanceof StoreGapError) return gapText(error, error.cause);
  if (error instanceof StoreIncompleteError) return missingText(error.missing, error.cause);
  if (!(error instanceof WalDamagedError)) return error.message;
  return `Write-ahead log damaged at ${error.file}:${error.offset}: ${error.reason}`;
}

/**
 * A write or sync of the write-ahead log failed, and the log has stopped. Writes that were not
 * acknowledged may or may not be on disk. Every later append rejects with the same error. Fix the
 * cause, see `diskCode`, then close the store and open it again.
 */
export class WalFailedError extends Error {
  readonly code = "WAL_FAILED";
  /** The error code of the disk, such as `no-space`; `unknown` if the error came from elsewhere. */
  readonly diskCode: DiskErrorCode | "unknown";

  constructor(diskCode: DiskErrorCode | "unknown", cause: unknown) {
    super(`Write-ahead log stopped (${diskCode}): ${messageOf(cause)}`, { cause });
    this.name = "WalFailedError";
    this.diskCode = diskCode;
  }
}

/** `append` was called after `close`. */
export class WalClosedError extends Error {
  readonly code = "WAL_CLOSED";

  constructor() {
    super("Write-ahead log is closed");
    this.name = "WalClosedError";
  }
}

/**
 * A file has another format version. Nothing was modified. Use a release that reads this version.
 */
export class StoreVersionError extends Error {
  readonly code = "STORE_VERSION";
  readonly file: string;
  readonly version: number;

  constructor(file: string, version: number, supported: number) {
    super(`${file} has format version ${version}, but this release reads version ${supported}`);
    this.name = "StoreVersionError";
    this.file = file;
    this.version = version;
  }
}

/**
 * The log is missing, or the file that identifies the directory. The log held the votes of this
 * member, so the member must not run without it. Restore the missing files, or leave this member
 * down, as the others go on without it.
 */
export class StoreIncompleteError extends Error {
  readonly code = "STORE_INCOMPLETE";
  readonly missing: "log" | "identity";

  constructor(missing: "log" | "identity", unusable?: Error) {
    const what = missingText(missing, unusable);
    super(`${what}: restore the missing files, or leave this member down`, { cause: unusable });
    this.name = "StoreIncompleteError";
    this.missing = missing;
  }
}

/**
 * Entries are missing between the newest usable snapshot and the log. Restore the missing snapshot,
 * or leave this member down, as the others go on without it. If there are no others, `holdfast
 * recover` saves what is sound and names what is not. The newest backup is the last resort.
 */
export class StoreGapError extends Error {
  readonly code = "STORE_GAP";
  readonly snapshotIndex: Index;
  readonly logStart: Index;

  constructor(snapshotIndex: Index, logStart: Index, unusable?: Error) {
    super(
      `${gapText({ snapshotIndex, logStart }, unusable)}: restore the snapshot's files from a ` +
        "good copy, or leave this member down. " +
        "If no majority is left, holdfast recover DIR saves what is sound. " +
        "Failing that, restore the newest backup: holdfast snapshot restore FILE NEW_DIR",
      { cause: unusable },
    );
    this.name = "StoreGapError";
    this.snapshotIndex = snapshotIndex;
    this.logStart = logStart;
  }
}

/** A snapshot on disk is damaged. Use another one. */
export class SnapshotDamagedError extends Error {
  readonly code = "SNAPSHOT_DAMAGED";
  readonly file: string;
  readonly reason: string;

  constructor(file: string, reason: string) {
    super(`Snapshot ${file} is damaged: ${reason}`);
    this.name = "SnapshotDamagedError";
    this.file = file;
    this.reason = reason;
  }
}

/** There is no snapshot for this index, or it has been removed. Use a newer one. */
export class SnapshotMissingError extends Error {
  readonly code = "SNAPSHOT_MISSING";

  constructor(index: number) {
    super(`There is no snapshot for index ${index}`);
    this.name = "SnapshotMissingError";
  }
}

function missingText(missing: "log" | "identity", unusable: unknown): string {
  const what =
    missing === "log"
      ? "This directory has been used, but its log is missing"
      : "This directory holds data, but its file identity.dat is missing";
  return withCause(what, unusable);
}

function gapText(
  gap: Pick<StoreGapError, "snapshotIndex" | "logStart">,
  unusable: unknown,
): string {
  const log = `The log starts after index ${gap.logStart}`;
  return withCause(`${log}, but the newest usable snapshot ends at ${gap.snapshotIndex}`, unusable);
}

function withCause(text: string, cause: unknown): string {
  return cause === undefined ? text : `${text} (${messageOf(cause)})`;
}

shareClasses({
  WalDamagedError,
  WalFailedError,
  WalClosedError,
  StoreVersionError,
  StoreIncompleteError,
  StoreGapError,
  SnapshotDamagedError,
  SnapshotMissingError,
});
