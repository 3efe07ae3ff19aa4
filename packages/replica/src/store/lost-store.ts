/**
 * A node whose log or snapshots are damaged no longer knows what it has promised. That is the same
 * as a lost disk (identity-8): it keeps the files under other names, and joins its cluster again as
 * a new node.
 */

import { sometimes } from "@holdfast/raft/internal";
import { IDENTITY_NAME, joinOnly, readIdentity } from "../identity/identity.ts";
import { type Disk, DiskError } from "../ports.ts";
import { snapshotIndexOf } from "./snapshots/file-names.ts";
import { StoreGapError, StoreIncompleteError, WalDamagedError } from "./store-errors.ts";
import { sequenceOf } from "./wal/segment-header.ts";

/** The ending of the names under which lost files are kept. */
export const LOST = ".lost";
const LOST_IDENTITY = `${IDENTITY_NAME}${LOST}`;

/** Whether the error is about damaged data, not about a disk that fails for now. */
export function isDamage(error: unknown): error is Error {
  if (error instanceof WalDamagedError) return true;
  const isLogLost = error instanceof StoreIncompleteError && error.missing === "log";
  return (isLogLost || error instanceof StoreGapError) && !(error.cause instanceof DiskError);
}

/** Whether {@link setAside} would work. */
export async function canSetAside(disk: Disk): Promise<boolean> {
  return !(await disk.list()).includes(LOST_IDENTITY);
}

/**
 * Renames all files of the node, and makes the directory a new one that may only join the same
 * cluster. After a crash, `finishSetAside` continues. False if files of an earlier loss are still
 * there: a disk that loses data again and again would fill up with them.
 */
export async function setAside(disk: Disk, random: () => number): Promise<boolean> {
  if (!(await canSetAside(disk))) return false;
  await disk.rename(IDENTITY_NAME, LOST_IDENTITY);
  await disk.syncDirectory();
  await finishSetAside(disk, random);
  return true;
}

/** Continues after a crash during {@link setAside}. Does nothing if there was none. */
export async function finishSetAside(disk: Disk, random: () => number): Promise<void> {
  const names = await disk.list();
  if (names.includes(IDENTITY_NAME) || !names.includes(LOST_IDENTITY)) return;
  sometimes("start: damaged data is set aside");
  for (const name of names) {
    const isData = sequenceOf(name) !== undefined || snapshotIndexOf(name) !== undefined;
    if (isData) await disk.rename(name, `${name}${LOST}`);
  }
  await disk.syncDirectory();
  await joinOnly(disk, await readIdentity(disk, LOST_IDENTITY), random);
}
