/**
 * Recognizes what `etcdctl snapshot restore` leaves of a backup of Holdfast. That command copies
 * the file into the new directory before it fails, so the directory then looks like one of etcd.
 */

import { closeSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { identityIn } from "@holdfast/node";
import { isImage } from "@holdfast/replica";

const COPY = "member/snap/db";
const START_BYTES = 16;

/** What has happened in `dir`, and the remedy. Undefined unless such a restore has failed there. */
export function failedRestoreIn(dir: string): string | undefined {
  // Once a member has run there, moving the directory away could cost its data.
  if (!isImage(startOf(join(dir, COPY))) || identityIn(dir) !== undefined) return undefined;
  return (
    `${dir} has a backup of Holdfast in ${COPY}, which etcdctl and etcdutl can't restore: ` +
    `move that directory away, and run holdfast snapshot restore BACKUP_FILE ${dir}`
  );
}

/** Zeros if the file can't be read. */
function startOf(path: string): Uint8Array {
  const start = new Uint8Array(START_BYTES);
  let fd: number | undefined;
  try {
    fd = openSync(path, "r");
    readSync(fd, start);
  } catch {
    // Usually there is no such file. If the directory is unusable, the member reports that.
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
  return start;
}
