/**
 * Keeps a data directory usable for its owner while root runs the member, as a script from cron
 * does. Only its owner may read a data file, so a single file of root would lock the service out.
 *
 * Nothing here throws. If a file can't be given away, it belongs to root, and the error of the next
 * start names that file.
 */

import { randomBytes } from "node:crypto";
import {
  closeSync,
  fchownSync,
  lchownSync,
  lstatSync,
  openSync,
  renameSync,
  rmSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { IDENTITY_NAME, JOINING_NAME } from "@holdfast/replica";
import { FILE_MODE } from "./permissions.ts";

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** It begins like the names of the lock, so the next start removes what a crash has left. */
const UNFINISHED = "holdfast.lock.new-";

/** The owner of the data in `dir`, if this process is root and that owner is another user. */
export function otherOwnerOf(dir: string): Owner | undefined {
  if (process.geteuid?.() !== 0) return undefined;
  try {
    const stats = statsOf(join(dir, IDENTITY_NAME)) ?? statsOf(join(dir, JOINING_NAME));
    return stats === undefined || stats.uid === 0 ? undefined : stats;
  } catch {
    return undefined;
  }
}

/** Gives an existing entry to the owner of the data in `dir`. It doesn't follow a link. */
export function giveToOwner(path: string, dir: string = dirname(path)): void {
  const owner = otherOwnerOf(dir);
  try {
    if (owner !== undefined) lchownSync(path, owner.uid, owner.gid);
  } catch {
    // The file system has no owners, or a container has taken this right from root.
  }
}

/**
 * Call it before a file is created in a locked directory. It makes an empty file under another
 * name, gives it to the owner of the data in `dir`, and renames it. So not even a crash leaves a
 * file of root.
 */
export function createForOwner(path: string, dir: string = dirname(path)): void {
  const owner = otherOwnerOf(dir);
  if (owner === undefined) return;
  const unfinished = join(dir, UNFINISHED + randomBytes(4).toString("hex"));
  try {
    if (statsOf(path) !== undefined) return;
    const fd = openSync(unfinished, "wx", FILE_MODE);
    try {
      fchownSync(fd, owner.uid, owner.gid);
      renameSync(unfinished, path);
    } finally {
      closeSync(fd);
      rmSync(unfinished, { force: true });
    }
  } catch {
    // The caller creates the file itself, and reports a failing disk.
  }
}

function statsOf(path: string): Owner | undefined {
  return lstatSync(path, { throwIfNoEntry: false });
}
