/** What is on a server's disk. A write makes a new value, so copies of a server can share one. */

import { assert, type Entry, NOTHING_RESTORED, type Restored, type Write } from "@holdfast/raft";

/** What was synced, as `createRaft` takes it. */
export type Disk = Omit<Restored, "random">;

export const EMPTY_DISK: Disk = NOTHING_RESTORED;

/** The disk after a write, in the order that `Write` promises. */
export function store(disk: Disk, write: Write): Disk {
  const { truncateFrom, compactTo, compactTerm } = write;
  const { hardState = disk.hardState } = write;
  let { snapshot, start, entries } = disk;
  if (write.snapshot !== undefined) {
    // A later local snapshot may have been saved while this write was waiting.
    if (write.snapshot.index > (snapshot?.index ?? 0)) snapshot = write.snapshot;
    start = { index: write.snapshot.index, term: write.snapshot.term };
    entries = [];
  }
  if (truncateFrom !== 0) entries = entries.slice(0, truncateFrom - start.index - 1);
  if (write.entries.length > 0) entries = appended(start.index, entries, write.entries);
  if (compactTo !== 0) {
    entries = entries.slice(compactTo - start.index);
    start = { index: compactTo, term: compactTerm };
  }
  return { hardState, snapshot, start, entries };
}

function appended(start: number, entries: readonly Entry[], more: readonly Entry[]): Entry[] {
  const next = start + entries.length + 1;
  assert(
    more.every((entry, at) => entry.index === next + at),
    "disk: gap",
  );
  return [...entries, ...more];
}

/**
 * What a restart finds: if the log doesn't reach the snapshot or contradicts it, the snapshot
 * replaces the log (E6).
 */
export function recover(disk: Disk): Disk {
  const { snapshot, start } = disk;
  if (snapshot === undefined) return disk;
  const { index, term } = snapshot;
  const found = index === start.index ? start.term : entryAt(disk, index)?.term;
  return found === term ? disk : { ...disk, start: { index, term }, entries: [] };
}

/** The entry at `index`; undefined if the log on disk doesn't have it. */
export function entryAt({ start, entries }: Disk, index: number): Entry | undefined {
  return entries[index - start.index - 1];
}
