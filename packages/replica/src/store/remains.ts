/** What the directories of a lost cluster still have, and which of them a new one begins with. */

import type { Members, NodeId } from "@holdfast/raft";
import { type ExaminedStore, type ReadableState, readableState } from "./examine-store.ts";
import { foundingMembers } from "./founding.ts";
import { nodeIdOf } from "./identity.ts";
import type { LogPoint } from "./wal/record.ts";

/** What is left of one node. */
export interface Remains {
  readonly nodeId: NodeId;
  /** Its option `id`. */
  readonly number: NodeId;
  readonly clusterId: number;
  readonly members: Members;
  readonly state: ReadableState;
  /** Its last entry. It is later than that of `state` if a snapshot that it needs is damaged. */
  readonly end: LogPoint;
}

/** Undefined if the files don't say which node and cluster they belong to. */
export function remainsOf(examined: ExaminedStore): Remains | undefined {
  const { identity, node } = examined;
  const founding = identity?.founding;
  if (identity === undefined || founding === undefined) return undefined;
  const state = readableState(examined);
  const end = endOf(examined, state);
  const isCut = end !== state.last;
  const entries = isCut ? examined.log?.entries : state.entries;
  const members =
    node?.log.members ??
    entries?.members ??
    (isCut ? examined.damagedMeta?.members : undefined) ??
    state.snapshot?.meta.members ??
    foundingMembers(founding);
  const { clusterId } = founding;
  return { nodeId: nodeIdOf(identity), number: identity.number, clusterId, members, state, end };
}

function endOf({ log, damagedMeta }: ExaminedStore, { last }: ReadableState): LogPoint {
  const hasGap = log !== undefined && log.start.index > last.index;
  const end = hasGap ? log.entries.last : last;
  return damagedMeta !== undefined && damagedMeta.index > end.index ? damagedMeta : end;
}

/**
 * The first log is the one that would win an election: it has the highest last term, and among
 * those the highest last index (§5.4.1, recovery-3).
 */
export function newestFirst<T extends Pick<Remains, "state">>(
  found: readonly T[],
  lastOf: (one: T) => LogPoint = ({ state }) => state.last,
): T[] {
  const compare = (a: LogPoint, b: LogPoint): number => b.term - a.term || b.index - a.index;
  return found.toSorted(
    (a, b) => compare(lastOf(a), lastOf(b)) || compare(a.state.last, b.state.last),
  );
}
