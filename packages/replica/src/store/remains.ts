/** What the directories of a lost cluster still have, and which of them a new one begins with. */

import type { Members, NodeId } from "@holdfast/raft";
import { foundingMembers } from "../identity/founding.ts";
import { nodeIdOf } from "../identity/identity.ts";
import { type ExaminedStore, type ReadableState, readableState } from "./examine-store.ts";

/** What is left of one node. */
export interface Remains {
  readonly nodeId: NodeId;
  /** Its option `id`. */
  readonly number: NodeId;
  readonly clusterId: number;
  readonly members: Members;
  readonly state: ReadableState;
}

/** Undefined if the files don't say which node and cluster they belong to. */
export function remainsOf(examined: ExaminedStore): Remains | undefined {
  const { identity, node } = examined;
  const founding = identity?.founding;
  if (identity === undefined || founding === undefined) return undefined;
  const state = readableState(examined);
  const members =
    node?.log.members ??
    state.entries.findLast((entry) => entry.members !== undefined)?.members ??
    state.snapshot?.meta.members ??
    foundingMembers(founding);
  const { clusterId } = founding;
  return { nodeId: nodeIdOf(identity), number: identity.number, clusterId, members, state };
}

/**
 * The first log is the one that would win an election: it has the highest last term, and among
 * those the highest last index (§5.4.1, recovery-3).
 */
export function newestFirst<T extends Pick<Remains, "state">>(found: readonly T[]): T[] {
  return found.toSorted(
    ({ state: { last: a } }, { state: { last: b } }) => b.term - a.term || b.index - a.index,
  );
}
