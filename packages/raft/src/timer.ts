/** The core's only deadline, so that the driver needs only one timer (paper §5.2, §9.3). */

import type { Progress } from "./progress.ts";
import { isElectable, type Leader, type Raft, sendableIndex } from "./state.ts";
import { successorOf } from "./successor.ts";

/**
 * When to step `tick` at the latest, in ms: the earliest timer of the current role. Infinity if no
 * timer is running. It changes with each step, but a driver needs it only after `takeEffects`.
 */
export function deadlineOf(raft: Raft): number {
  const { role } = raft;
  if (role.kind === "leader") return leaderDeadline(raft, role);
  if (!isElectable(raft)) return Number.POSITIVE_INFINITY;
  return Math.min(role.electionAt, raft.suspicion?.turnAt ?? role.electionAt);
}

function leaderDeadline(raft: Raft, leader: Leader): number {
  let deadline = raft.config.checkQuorum ? leader.quorumCheckAt : Number.POSITIVE_INFINITY;
  deadline = Math.min(deadline, transferDeadline(raft, leader));
  for (const peer of leader.peers) deadline = Math.min(deadline, peerDeadline(raft, peer));
  return deadline;
}

/** When to repeat the request to take over, or to give up (transfer-3, transfer-4). */
function transferDeadline(raft: Raft, leader: Leader): number {
  const { transfer, peers } = leader;
  if (transfer === undefined) return handOverAt(raft, leader);
  const target = peers.find(({ id }) => id === transfer.to);
  if (target?.match !== raft.log.lastIndex) return transfer.until;
  const repeatAt = Math.max(transfer.sentAt + raft.config.heartbeatMs, raft.now + 1);
  return Math.min(transfer.until, repeatAt);
}

/** When a leader whose disk doesn't respond next tries to hand over (transfer-6). */
function handOverAt(raft: Raft, leader: Leader): number {
  const { now, inFlight, config } = raft;
  const [oldest] = inFlight;
  if (oldest === undefined) return Number.POSITIVE_INFINITY;
  const at = Math.max(oldest.since, leader.failedTransferAt) + config.electionTimeoutMs;
  if (at > now) return at;
  return successorOf(raft, leader, () => true) ? now + 1 : Number.POSITIVE_INFINITY;
}

/**
 * Only for what `replicate` or the leader's tick would do then. Otherwise ticks would repeat
 * without end.
 */
function peerDeadline(raft: Raft, peer: Progress): number {
  const { heartbeatMs, retransmitMs, coalesceMs, windowMessages, windowBytes } = raft.config;
  let deadline = Math.min(peer.sentAt + heartbeatMs, peer.waitingSince() + retransmitMs);
  if (peer.outgoing !== undefined) {
    const { sentAt, dueAt } = peer.outgoing;
    const isWaiting = sentAt === Number.POSITIVE_INFINITY && !peer.silent;
    deadline = Math.min(deadline, isWaiting ? dueAt : sentAt + retransmitMs);
  }
  if (peer.next > sendableIndex(raft, peer)) {
    return peer.silent ? deadline : Math.min(deadline, peer.commitIndexDueAt);
  }
  const canSend = peer.canSendEntries(windowMessages, windowBytes);
  return canSend ? Math.min(deadline, peer.sentAt + coalesceMs) : deadline;
}
