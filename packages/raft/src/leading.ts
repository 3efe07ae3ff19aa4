/** How a leader handles answers and timers (paper §5.3; thesis §6.2, §10.2.1). */

import { askIfStalled, blocksMajority, hearsMajority, noteLoss } from "./check-quorum.ts";
import { advanceCommit } from "./commit.ts";
import { NO_NODE, type NodeId } from "./entry.ts";
import type { AppendResponse } from "./message.ts";
import { note } from "./outbox.ts";
import { dropRemovedPeers, noteRound } from "./peers.ts";
import type { Progress } from "./progress.ts";
import { askForReceipt, isCongested, markHeard, sendHeartbeat } from "./replicate.ts";
import { becomeFollower } from "./role.ts";
import { sometimes } from "./sometimes.ts";
import { type Follower, type Leader, peerOf, type Raft } from "./state.ts";

/** An append-response of the current term. Returns why it is impossible, or "". */
export function onAppendResponse(raft: Raft, leader: Leader, response: AppendResponse): string {
  const peer = peerOf(leader, response.from);
  // From a member that was removed.
  if (peer === undefined) return "";
  if (response.seq > leader.seq) return "append-response: answers a request that was never sent";
  if (response.accepted && response.index > raft.log.lastIndex) {
    return "append-response: accepts beyond the leader's log";
  }
  if (!response.accepted && response.index < peer.match && response.seq > peer.matchSeq) {
    // This peer can't acknowledge anything, so don't count it as heard. Otherwise check-quorum
    // would let the leader stay while nothing commits.
    return "append-response: the follower lost what it acknowledged";
  }
  markHeard(raft, peer, response.seq);
  if (response.accepted) onAccepted(raft, leader, peer, response);
  else onRefused(raft, leader, peer, response);
  return "";
}

function onAccepted(raft: Raft, leader: Leader, peer: Progress, response: AppendResponse): void {
  const unanswered = peer.messagesInWindow;
  const isNew = peer.accepted(response.seq, response.index, leader.seq);
  if (peer.messagesInWindow < unanswered) peer.windowMovedAt = raft.now;
  // E4: once the logs match, stop probing or sending a snapshot.
  if (peer.flow !== "stream" && canStream(raft, peer)) {
    if (peer.flow === "snapshot") sometimes("leading: an append makes a snapshot unnecessary");
    peer.stream();
    note(raft, { kind: "peer-state", peer: peer.id, flow: "stream" });
    // Ask the peer what it has before sending entries, which may block this connection again.
    if (!isNew) askIfStalled(raft, leader, peer);
  }
  noteRound(raft, peer);
  // The peer has caught up after its snapshot, so the log needn't be kept for it.
  if (peer.match >= raft.commit) peer.receivedBytes = undefined;
  if (isNew) advanceCommit(raft, leader);
}

/** Whether the leader knows where the logs match, and still has the entries after that. */
function canStream(raft: Raft, peer: Progress): boolean {
  return peer.next === peer.match + 1 && peer.match >= raft.log.startIndex;
}

function onRefused(raft: Raft, leader: Leader, peer: Progress, response: AppendResponse): void {
  const agree = raft.log.lastIndexUpTo(response.index, response.hintTerm);
  if (agree + 1 === peer.firstUnanswered) noteLoss(raft, peer);
  const isAwaited = peer.flow === "probe" || peer.windowSeq.includes(response.seq);
  if (response.seq < peer.floorSeq || !isAwaited || peer.flow === "snapshot") return;
  if (response.index < peer.match) {
    // The peer refused this request before another one made the logs match. Only the entries after
    // `match` must be sent again.
    sometimes("leading: a refusal arrives after a later acceptance");
    peer.lost(leader.seq + 1);
    return;
  }
  if (agree + 2 < peer.next) sometimes("leading: one refusal skips several entries");
  peer.refused(Math.max(agree, peer.match) + 1, leader.seq + 1);
}

/** The transport reports that messages to this peer are lost. */
export function onPeerUnreachable(raft: Raft, leader: Leader, id: NodeId): void {
  const peer = peerOf(leader, id);
  if (peer === undefined) return;
  // A peer that needs a snapshot can't be asked what it has, so a broken link counts as a loss.
  if (peer.flow === "snapshot") noteLoss(raft, peer);
  if (peer.silent) return;
  if (peer.messagesInWindow > 1)
    sometimes("leading: a connection breaks with several appends in flight");
  // As after a send: lost entries wait `coalesceMs` for others before they are sent again.
  peer.sentAt = raft.now;
  if (peer.outgoing !== undefined) peer.outgoing.sentAt = Number.POSITIVE_INFINITY;
  else returnToProbe(raft, leader, peer);
}

/**
 * Whether a write has been pending for the longest election timeout. Then another node is the
 * better leader: it can only be elected if its disk works (G14). Without peers there is no
 * other node.
 */
function isDiskStuck({ now, inFlight, config }: Raft, { peers }: Leader): boolean {
  const since = inFlight[0]?.since ?? now;
  return peers.length > 0 && now - since >= config.electionTimeoutMaxMs;
}

/** The requests in flight are lost: find out where the logs match before streaming again. */
function returnToProbe(raft: Raft, leader: Leader, peer: Progress): void {
  if (peer.flow === "stream") note(raft, { kind: "peer-state", peer: peer.id, flow: "probe" });
  peer.lost(leader.seq + 1);
}

/** The leader's timers: check-quorum, lost requests and heartbeats. */
export function onLeaderTick(raft: Raft, leader: Leader): void {
  if (raft.config.checkQuorum && raft.now >= leader.quorumCheckAt) {
    if (!hearsMajority(raft, leader)) {
      sometimes("leading: steps down because it can't reach a majority");
      becomeFollower(raft, raft.term, NO_NODE, "lost-quorum");
      return;
    }
    if (blocksMajority(raft, leader)) {
      becomeFollower(raft, raft.term, NO_NODE, "lost-quorum");
      // This node has the longest log, so it would win again if it asked before the others.
      (raft.role as Follower).electionAt += raft.config.electionTimeoutMaxMs;
      return;
    }
    if (isDiskStuck(raft, leader)) {
      sometimes("leading: steps down because its disk doesn't respond");
      becomeFollower(raft, raft.term, NO_NODE, "slow-disk");
      return;
    }
    for (const peer of leader.peers) askIfStalled(raft, leader, peer);
    leader.quorumCheckAt = raft.now + raft.config.electionTimeoutMs;
  }
  dropRemovedPeers(raft, leader);
  for (const peer of leader.peers) {
    expireRequests(raft, leader, peer);
    if (raft.now >= peer.sentAt + raft.config.heartbeatMs) sendHeartbeat(raft, leader, peer);
  }
}

/** Large entries may take any time to reach a peer that answers heartbeats meanwhile (links-3). */
function mayBeReceiving(raft: Raft, peer: Progress): boolean {
  const isHeard = raft.now < peer.heardAt + raft.config.electionTimeoutMaxMs;
  return isHeard && isCongested(raft, peer) && peer.next > raft.log.startIndex;
}

/**
 * Handles requests that weren't answered in time. The peer gets no entries until it answers
 * something (G3, G4).
 */
function expireRequests(raft: Raft, leader: Leader, peer: Progress): void {
  // Add the same numbers as `leaderDeadline` does. With a rounding error between the two, the timer
  // would fire forever.
  const { retransmitMs, messageBytesMax } = raft.config;
  const isLate = raft.now >= peer.waitingSince() + retransmitMs;
  if (isLate && mayBeReceiving(raft, peer)) {
    askForReceipt(raft, peer);
  } else if (isLate) {
    sometimes("leading: an append is not answered in time");
    if (peer.bytesInWindow > messageBytesMax) peer.overdueSeq = peer.windowSeq.at(-1) as number;
    // The next probe asks the same, so a late refusal still counts. On a long link all are late.
    if (peer.flow === "probe") peer.lost(peer.floorSeq);
    else returnToProbe(raft, leader, peer);
    peer.silent = true;
  }
  const { outgoing } = peer;
  if (outgoing !== undefined && raft.now >= outgoing.sentAt + retransmitMs) {
    if (outgoing.offset > 0) sometimes("snapshot: a chunk is lost");
    outgoing.sentAt = Number.POSITIVE_INFINITY;
    peer.silent = true;
  }
}
