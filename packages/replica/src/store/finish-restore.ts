/**
 * A running node restores a backup in steps, and the one that counts is its founding record
 * (restore-8). These are the steps after it. A start takes them too, in case of a crash.
 */

import type { Restored } from "@holdfast/raft";
import type { Disk } from "../ports.ts";
import type { Origin } from "./founding.ts";
import type { Identity } from "./identity.ts";
import { skipEntry } from "./skip-entry.ts";
import { snapshotName } from "./snapshots/file-names.ts";
import { StoreGapError } from "./store-errors.ts";

/** The copy of a backup, until the directory has a founding record. */
export const RESTORING_NAME = "restoring.snap";

/** Gives the copy the name of a snapshot. Without a founding record it was never used, and goes. */
export async function nameRestored(disk: Disk, identity: Identity): Promise<void> {
  const origin = originOf(identity);
  if (origin === undefined) await disk.remove(RESTORING_NAME);
  else await disk.rename(RESTORING_NAME, snapshotName(origin.index));
}

/**
 * The entry that the log lacks if it ends with the backup (recovery-5). Throws `StoreGapError` if
 * it ends before that: the node would otherwise serve an empty cluster in the place of the old one.
 */
export function missingSkip(
  identity: Identity,
  { start, entries, snapshot }: Restored,
): Restored["entries"] {
  const origin = originOf(identity);
  if (origin === undefined || (entries.at(-1) ?? start).index > origin.index) return [];
  if (snapshot === undefined) throw new StoreGapError(0, origin.index, undefined);
  return [skipEntry(snapshot, origin.date * 1000, 0)];
}

/** Undefined for the members that have joined later, whose logs may be short for good reasons. */
function originOf({ founding, nodeId }: Identity): Origin | undefined {
  return founding?.founders[0]?.id === nodeId ? founding.origin : undefined;
}
