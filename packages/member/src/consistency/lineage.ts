/**
 * Where this member has its state and its store from (application-14). Snapshots carry that, so
 * that a restart doesn't turn a copy into a vote.
 */

import { NO_NODE, type NodeId } from "@holdfast/raft";
import { type Basis, PARTS, type Part } from "./ledger-entries.ts";

/** The member that took a snapshot, and the parts in it that this member had computed itself. */
export type SavedLineage = readonly [member: NodeId, own: readonly Part[]];

export class Lineage {
  /** Valid from `start` on. */
  readonly basis: Record<Part, Basis> = { state: "replayed", store: "replayed" };
  /** Known only once the member has caught up. */
  #self: NodeId | undefined;
  /** What the snapshot says that was restored last. One of version 0.3 says nothing. */
  #restored: SavedLineage | undefined;

  get saved(): SavedLineage {
    if (this.#self === undefined) return this.#restored ?? [NO_NODE, []];
    return [this.#self, PARTS.filter((part) => hasVote(this.basis[part]))];
  }

  restored(saved: SavedLineage | undefined): void {
    this.#restored = saved;
  }

  /** The member has caught up. Nothing has been applied to the parts in `untouched` so far. */
  start(self: NodeId, untouched: readonly Part[]): void {
    const [author, own = []] = this.#restored ?? [];
    this.#self = self;
    // Any restore has made both parts `copied`, as only now is it known whose snapshot that was.
    if (author === self) for (const part of own) this.basis[part] = "replayed";
    for (const part of untouched) if (hasVote(this.basis[part])) this.basis[part] = "live";
  }
}

export function hasVote(basis: Basis | undefined): boolean {
  return basis === "live" || basis === "replayed";
}
