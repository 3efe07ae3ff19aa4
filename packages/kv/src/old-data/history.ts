/**
 * The store of release fc882c7 had no history, so its snapshots have none. A node that replays the
 * commands instead must not have one either: it would answer differently, and have another hash.
 */

import type { Caller } from "../auth/auth-request.ts";
import type { KeySpace } from "../storage/key-space.ts";

/** Marks converted commands. No user has an empty name, and there were no users then. */
export const CONVERTED: Caller = { user: "", authRevision: 0xfc882c7 };

export function isConverted(caller: Caller | undefined): boolean {
  return caller?.authRevision === CONVERTED.authRevision && caller.user === CONVERTED.user;
}

/** Leaves what an old snapshot of `revision` has: the keys, but not which ones it has deleted. */
export function dropHistory(keys: KeySpace, revision: number): void {
  if (compactedAt(revision) > keys.compactedTo) keys.compact(revision);
  // A watch that went on would miss the deletions.
  keys.release(keys.compactedTo);
  keys.deletionsAfter = revision;
}

/** The compacted revision of a store without history. The empty one has revision 1. */
export function compactedAt(revision: number): number {
  return revision > 1 ? revision : -1;
}
