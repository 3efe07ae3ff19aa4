/**
 * The provenance of this member's state and store (application-14). A part that came from another
 * member repeats that member's mistakes, so it must not count as a second opinion. Each part has a
 * `Basis` that says where it is from, and the methods below are the only ways in which that
 * changes. Snapshots record it, so that a restart doesn't turn a copy into a vote.
 * docs/internals/consistency.md has the table of transitions.
 */

import { assert, NO_NODE, type NodeId } from "@holdfast/raft";
import { type Basis, PARTS, type Part } from "./ledger-entries.ts";

/** The member that took a snapshot, and the parts in it that this member had computed itself. */
export type SavedLineage = readonly [member: NodeId, own: readonly Part[]];

export class Lineage {
  readonly #basis: Record<Part, Basis> = { state: "replayed", store: "replayed" };
  /** Known only once the member has caught up. */
  #self: NodeId | undefined;
  /** What the snapshot says that was restored last. One of version 0.3 says nothing. */
  #restored: SavedLineage | undefined;

  /** Valid from `start` on. */
  get basis(): Readonly<Record<Part, Basis>> {
    return this.#basis;
  }

  get saved(): SavedLineage {
    if (this.#self === undefined) return this.#restored ?? [NO_NODE, []];
    return [this.#self, PARTS.filter((part) => hasVote(this.#basis[part]))];
  }

  /** The member that took the snapshot which was restored last, if its state had a vote then. */
  get author(): NodeId | undefined {
    const [author, own] = this.#restored ?? [];
    return own?.includes("state") ? author : undefined;
  }

  restored(saved: SavedLineage | undefined): void {
    this.#restored = saved;
  }

  /** The member has caught up. Nothing has been applied to the parts in `untouched` so far. */
  start(self: NodeId, untouched: readonly Part[]): void {
    assert(this.#self === undefined, "lineage.start: called twice");
    const [author, own = []] = this.#restored ?? [];
    this.#self = self;
    for (const part of PARTS) {
      // Any restore has made both parts `copied`, as only now is it known whose snapshot that was.
      const isOwn = this.#basis[part] === "replayed" || (author === self && own.includes(part));
      if (isOwn) this.#basis[part] = untouched.includes(part) ? "live" : "replayed";
    }
  }

  /** A snapshot or a repair has replaced the part. That doesn't clear the code of a bad replay. */
  takeCopy(part: Part): void {
    if (this.#basis[part] !== "changed") this.#basis[part] = "copied";
  }

  /** An operator has chosen the part. `isLive`: that was after this member had caught up. */
  adopt(part: Part, isLive: boolean): void {
    assert(!isLive || this.#self !== undefined, "lineage.adopt: live before the start");
    this.#basis[part] = isLive ? "live" : "replayed";
  }

  /** The replay of the log has led to another state than the member had before its restart. */
  failReplay(): void {
    assert(this.#self !== undefined, "lineage.failReplay: not started");
    assert(!isWrong(this.#basis.state), "lineage.failReplay: already known to be wrong");
    this.#basis.state = "changed";
  }

  /** A majority of votes has something else. The member will ask for its copy. */
  outvote(part: Part): void {
    assert(this.#self !== undefined, "lineage.outvote: not started");
    assert(this.#basis[part] !== "changed", "lineage.outvote: a copy would hide changed code");
    this.#basis[part] = "outvoted";
  }

  /** The evidence against the part has gone. It has no vote until `confirm`. */
  clear(part: Part): void {
    assert(isWrong(this.#basis[part]), "lineage.clear: not known to be wrong");
    this.#basis[part] = "copied";
  }

  /** A whole round has agreed with the part, and it began after this member had caught up. */
  confirm(part: Part): void {
    assert(this.#self !== undefined, "lineage.confirm: not started");
    assert(!isWrong(this.#basis[part]), "lineage.confirm: known to be wrong");
    this.#basis[part] = "live";
  }
}

export function hasVote(basis: Basis | undefined): boolean {
  return basis === "live" || basis === "replayed";
}

/** Whether the member knows that the part is wrong. */
export function isWrong(basis: Basis | undefined): boolean {
  return basis === "changed" || basis === "outvoted";
}
