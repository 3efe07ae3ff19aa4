/**
 * A node whose log or snapshots are damaged no longer knows what it has promised. That is the same
 * as a lost disk (identity-8): it keeps the files under other names, and joins its cluster again as
 * a new node.
 */

import { sometimes } from "@holdfast/raft";
import { SecondClusterError } from "../basics/identity-errors.ts";
import { type Disk, DiskError } from "../ports.ts";
import { isDataFile } from "./data-files.ts";
import { IDENTITY_NAME, JOINING_NAME, joinOnly, readIdentity, writeIdentity } from "./identity.ts";
import { StoreGapError, StoreIncompleteError, WalDamagedError } from "./store-errors.ts";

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
  await renameData(disk, names);
  await joinOnly(disk, await readIdentity(disk, LOST_IDENTITY), random);
}

/**
 * Sets the files of a second cluster aside, if the node has left one (identity-10), and resolves
 * with the reason. Continues after a crash.
 */
export async function setSecondClusterAside(disk: Disk): Promise<Error | undefined> {
  const names = await disk.list();
  if (!names.includes(JOINING_NAME)) return undefined;
  if (names.includes(IDENTITY_NAME)) {
    if (names.includes(LOST_IDENTITY)) throw new SecondClusterError(undefined);
    // The file may be visible without being durable, after a kill or a failed sync.
    await writeIdentity(disk, await readIdentity(disk, JOINING_NAME), JOINING_NAME);
    await disk.rename(IDENTITY_NAME, LOST_IDENTITY);
    await disk.syncDirectory();
  }
  sometimes("start: a second cluster is set aside");
  await renameData(disk, names);
  await disk.rename(JOINING_NAME, IDENTITY_NAME);
  await disk.syncDirectory();
  return new Error(`It had founded a second cluster, whose files have the ending ${LOST}`);
}

async function renameData(disk: Disk, names: readonly string[]): Promise<void> {
  for (const name of names) {
    if (isDataFile(name)) await disk.rename(name, `${name}${LOST}`);
  }
  await disk.syncDirectory();
}
