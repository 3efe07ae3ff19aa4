/**
 * Derives the maximum number of client connections from the limit of open files. The log, snapshots
 * and peers need files, too.
 */

import { softLimit } from "@holdfast/node";

/** Used if the limit can't be read. */
const DEFAULT_FILES_MAX = 1024;

/** Files reserved for everything else, or half of them if there are few. */
const RESERVED_FILES = 256;

/** More connections would take gigabytes of memory. */
const CONNECTIONS_MAX = 4096;

/** The soft limit is the one that applies. Node raises it to the hard limit if it can. */
export function connectionsAllowed(
  filesMax: number = softLimit("open files") ?? DEFAULT_FILES_MAX,
): number {
  const reserved = Math.min(RESERVED_FILES, Math.ceil(filesMax / 2));
  return Math.min(CONNECTIONS_MAX, filesMax - reserved);
}
