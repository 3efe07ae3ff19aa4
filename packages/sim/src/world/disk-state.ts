/** Changes to a stopped server's disk, and what it holds durably afterwards. */

import type { DurableState } from "@holdfast/explorer";
import type { DiskArea } from "@holdfast/virtual";

/** After these a server must not take part as before. */
export type DiskChange = "copy" | "older" | "loss of all" | `${"damage" | "loss"} of ${DiskArea}`;

/**
 * What counts as durable when a directory has replaced another: acknowledgments from both may still
 * lead to a commit.
 */
export function eitherOf(
  before: DurableState,
  server: { readonly durable: DurableState },
): DurableState {
  return {
    get hardState() {
      return server.durable.hardState;
    },
    get snapshotIndex() {
      return Math.max(before.snapshotIndex, server.durable.snapshotIndex);
    },
    get lastIndex() {
      return Math.max(before.lastIndex, server.durable.lastIndex);
    },
    entryAt(index) {
      const [old, now] = [before.entryAt(index), server.durable.entryAt(index)];
      return (now?.term ?? 0) >= (old?.term ?? 0) ? now : old;
    },
  };
}
