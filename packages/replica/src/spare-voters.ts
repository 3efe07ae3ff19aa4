/** Counts how many more voters may fail before the cluster stops committing. */

import { leaderOf, majorityOf, NO_NODE, type NodeId, type Raft } from "@holdfast/raft";
import { BEHIND_MS } from "./health.ts";
import { isOutside } from "./identity/member-records.ts";
import { lagAfter } from "./status.ts";

/** See `ReplicaStatus.spareVoters`. `reaches` says whether the connection to a peer works. */
export function spareVotersOf(
  raft: Raft,
  reaches: (id: NodeId) => boolean,
  isDurable: (id: NodeId) => boolean,
): number | undefined {
  if (leaderOf(raft) === NO_NODE || isOutside(raft)) return undefined;
  const isUp = (id: NodeId): boolean => id === raft.config.id || (reaches(id) && keepsUp(raft, id));
  const spareIn = (ids: readonly NodeId[]): number =>
    ids.filter(isUp).filter(isDurable).length - majorityOf(ids.length);
  const { voters, outgoing } = raft.log.members;
  // A joint configuration needs a majority of each half, so the weaker one decides (thesis §4.3).
  const halves = outgoing.length === 0 ? [voters] : [voters, outgoing];
  return Math.max(0, Math.min(...halves.map(spareIn)));
}

/** Whether the peer could acknowledge the next entry soon. Only the leader can know better. */
function keepsUp(raft: Raft, id: NodeId): boolean {
  const { role, now, config } = raft;
  if (role.kind !== "leader") return true;
  const peer = role.peers.find((one) => one.id === id);
  if (peer === undefined || peer.match === 0 || peer.flow === "snapshot") return false;
  const isHeard = now - peer.heardAt <= config.electionTimeoutMs;
  return isHeard && lagAfter(raft, peer.match).ms <= BEHIND_MS;
}
