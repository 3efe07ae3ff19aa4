/**
 * When a leader steps down because of the network (thesis §6.2).
 *
 * The thesis asks only whether a majority answers. But a link can carry heartbeats and still lose
 * every large packet, and such a leader would commit nothing and never be replaced. So a peer also
 * stops counting while the entries for it keep getting lost (links-9).
 *
 * A late answer or a broken connection proves no loss, because the entries may only be waiting for
 * the peer's disk. If the followers are slow or full, no other leader would do better, and this one
 * can still serve reads. So a leader that commits nothing asks its peers what they have.
 */

import type { NodeId } from "./entry.ts";
import type { Progress } from "./progress.ts";
import { isMajority } from "./quorum.ts";
import { askForEntry } from "./replicate.ts";
import { type Leader, peerOf, type Raft } from "./state.ts";

/** A series of losses ends after this many of the longest election timeouts without a loss. */
const GAP_TIMEOUTS = 2;

/** A leader that can't reach a majority steps down, so that clients don't wait for it. */
export function hearsMajority(raft: Raft, leader: Leader): boolean {
  return isMajority(raft.log.members, (id) => {
    return id === raft.config.id || isHeard(raft, peerOf(leader, id));
  });
}

/** Whether the leader's entries reach no majority, while the other voters could form one. */
export function blocksMajority(raft: Raft, leader: Leader): boolean {
  const isReached = (id: NodeId): boolean => {
    const peer = peerOf(leader, id);
    return peer === undefined || (isHeard(raft, peer) && !keepsLosing(raft, peer));
  };
  const { members } = raft.log;
  if (isMajority(members, isReached)) return false;
  return isMajority(members, (id) => isHeard(raft, peerOf(leader, id)));
}

/** Once a commit has been pending for an election timeout, asks whether this peer gets entries. */
export function askIfStalled(raft: Raft, leader: Leader, peer: Progress): void {
  const { log, commit, config } = raft;
  if (!config.checkQuorum || commit >= log.lastIndex || commit < log.inMemoryAfter) return;
  if (leader.time - log.at(commit + 1).time < config.electionTimeoutMs) return;
  const index = peer.firstUnanswered;
  const isInLog = index > log.startIndex && index <= log.lastIndex;
  if (isInLog && peer.hasVote && !peer.silent) askForEntry(raft, leader, peer, index);
}

/** What the leader has sent to this peer is lost. A peer that is down counts only once. */
export function noteLoss(raft: Raft, peer: Progress): void {
  if (peer.match >= raft.log.lastIndex || peer.heardAt <= peer.lostAt) return;
  if (!hasRecentLoss(raft, peer)) peer.losingSince = raft.now;
  peer.lostAt = raft.now;
}

function isHeard({ now, config }: Raft, peer: Progress | undefined): boolean {
  return peer !== undefined && peer.heardAt > now - config.electionTimeoutMaxMs;
}

function keepsLosing(raft: Raft, peer: Progress): boolean {
  const lastedMs = peer.lostAt - peer.losingSince;
  return hasRecentLoss(raft, peer) && lastedMs >= raft.config.electionTimeoutMaxMs;
}

function hasRecentLoss({ now, config }: Raft, peer: Progress): boolean {
  return now - peer.lostAt <= GAP_TIMEOUTS * config.electionTimeoutMaxMs;
}
