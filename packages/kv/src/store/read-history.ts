/** Reads the changes of a single key, deletions included. */

import type { KeySpace } from "../storage/key-space.ts";
import { NONE } from "../storage/versions.ts";

/**
 * Calls `visit` with the changes of a key up to `revision`, newest first, until it returns false:
 * those since the compaction, and the version that the compaction has kept.
 */
export function readHistory(
  keys: KeySpace,
  key: Uint8Array,
  revision: number,
  visit: (version: number) => boolean,
): void {
  const { versions, compactedTo } = keys;
  for (let at = keys.findChange(key, revision); at !== NONE; at = versions.older(at)) {
    const modRevision = versions.modRevision(at);
    // Nodes remove an older deletion at different times.
    if (modRevision < compactedTo && versions.count(at) === 0) return;
    if (!visit(at) || modRevision <= compactedTo) return;
  }
}
