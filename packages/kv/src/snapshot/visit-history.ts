/** Visits all that a store knows about the past: the content of snapshots and hashes. */

import { HistoryCursor } from "../storage/history-cursor.ts";
import type { KeySpace } from "../storage/key-space.ts";

/** Keys or versions that are looked at between two pauses. */
const PART = 512;

export interface Span {
  /** Not before the compacted revision, unless `keys.hold` was called before the compaction. */
  readonly from: number;
  readonly to: number;
}

/**
 * Calls `visit` first with each key that existed in revision `from` and wasn't changed in it, in
 * the order of the keys. Then with all versions from `from` to `to`, in the order in which they
 * were written; for these `isChange` is true. This doesn't depend on what has been cleaned.
 *
 * Pauses with each `yield`, also whenever `visit` returns false.
 */
export function* visitHistory(
  keys: KeySpace,
  { from, to }: Span,
  visit: (version: number, isChange: boolean) => boolean,
): Generator<undefined, void> {
  const first = new Uint8Array(0);
  // Before the first compaction, all versions are changes, so no key has to be looked at.
  const end = from > 0 ? undefined : first;
  for (let next: Uint8Array | undefined = first; next !== undefined; ) {
    next = keys.scanPart({ from: next, end }, from, PART, (version) => {
      // What was written in revision `from` is a change, because a watch can start there.
      return keys.versions.modRevision(version) >= from || visit(version, false);
    });
    yield;
  }
  const cursor = new HistoryCursor(from);
  for (let isLast = false; !isLast; ) {
    isLast = cursor.read(keys, to, PART, (version) => visit(version, true));
    yield;
  }
}
