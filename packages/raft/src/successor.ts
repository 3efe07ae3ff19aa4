/** Whom a leader can hand over to (thesis §3.10). */

import type { NodeId } from "./entry.ts";
import type { Progress } from "./progress.ts";
import type { Leader, Raft } from "./state.ts";

/**
 * Of the voters that have answered within two heartbeats, the first in `leader.successors`, or else
 * the one with the most complete log. A voter that is about to lose its vote would have to hand
 * over again (transfer-1).
 */
export function successorOf(
  { log, now, config }: Raft,
  leader: Leader,
  isWanted: (id: NodeId) => boolean,
): Progress | undefined {
  const { voters, outgoing, goal } = log.members;
  const isStaying = (id: NodeId): boolean =>
    voters.includes(id) && (goal.length === 0 || outgoing.length > 0 || goal.includes(id));
  const since = now - 2 * config.heartbeatMs;
  const { peers, successors = [] } = leader;
  const rankOf = ({ id }: Progress): number =>
    successors.includes(id) ? successors.indexOf(id) : successors.length;
  return peers
    .filter(({ id, heardAt }) => isStaying(id) && isWanted(id) && heardAt >= since)
    .sort((a, b) => rankOf(a) - rankOf(b) || b.match - a.match)[0];
}
