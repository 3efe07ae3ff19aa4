/** The file names of snapshots. */

import type { Index } from "@holdfast/raft";

/** A local snapshot while it is being saved. */
export const SAVING_NAME = "snapshot-saving.tmp";

/** Snapshots that were not installed yet when the process ended. */
export const TEMPORARY: RegExp = /^snapshot-.*\.tmp$/;

/** An installed snapshot up to `index`. */
export function snapshotName(index: Index): string {
  return `snapshot-${digitsOf(index)}.snap`;
}

/** A snapshot up to `index` while it is received from a peer. */
export function incomingName(index: Index): string {
  return `snapshot-${digitsOf(index)}-incoming.tmp`;
}

/** A pack of that snapshot, until the snapshot is installed. */
export function incomingPackName(index: Index, id: number): string {
  return `snapshot-${digitsOf(index)}-incoming-${id.toString(16)}.tmp`;
}

/** The last index of the snapshot with this file name; `undefined` for other files. */
export function snapshotIndexOf(name: string): Index | undefined {
  const digits = /^snapshot-([0-9a-f]{16})\.snap$/.exec(name)?.[1];
  return digits === undefined ? undefined : Number.parseInt(digits, 16);
}

/** Hexadecimal with a fixed length, so that names sort in the order of the indexes. */
function digitsOf(index: Index): string {
  return index.toString(16).padStart(16, "0");
}
