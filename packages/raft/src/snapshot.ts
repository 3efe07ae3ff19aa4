/**
 * InstallSnapshot: how a follower receives a snapshot and how the leader handles the answers
 * (paper §7, Fig. 13).
 */

import { learnCommit } from "./commit.ts";
import type { Index, NodeId, SnapshotMeta, Term } from "./entry.ts";
import type { SnapshotRequest, SnapshotResponse } from "./message.ts";
import { clampInFlight, emit, note } from "./outbox.ts";
import type { Progress } from "./progress.ts";
import { markHeard } from "./replicate.ts";
import { follow } from "./role.ts";
import { sometimes } from "./sometimes.ts";
import { type Follower, type Incoming, type Leader, peerOf, type Raft } from "./state.ts";

/** A chunk of the leader's snapshot, in the current term. Returns why it is impossible, or "". */
export function onSnapshotRequest(raft: Raft, request: SnapshotRequest): string {
  const isAhead = request.lastIndex > raft.commit;
  if (isAhead && request.lastTerm < raft.log.termAt(raft.commit)) {
    return "snapshot-request: contradicts a committed entry";
  }
  follow(raft, request.from);
  takeChunk(raft, raft.role as Follower, request);
  return "";
}

function takeChunk(raft: Raft, role: Follower, request: SnapshotRequest): void {
  if (request.lastIndex <= raft.commit) {
    // The log already has everything that this snapshot covers.
    sometimes("snapshot: a chunk belongs to an outdated one");
    role.incoming = undefined;
    answerInstalled(raft, request.from, request.seq, request.lastIndex, raft.commit);
    return;
  }
  if (role.incoming === undefined && pendingInstalls(raft) >= INSTALLS_MAX) {
    // Don't answer: the leader will send the chunk again. This keeps snapshots from piling up in
    // front of a slow disk.
    return;
  }
  const incoming = incomingFor(role, request);
  incoming.seq = request.seq;
  // During the check the answer waits; it will go to the latest request.
  if (incoming.checking) {
    sometimes("snapshot: a chunk arrives during the check");
    return;
  }
  if (request.offset === incoming.offset) {
    const { offset, data, done, from } = request;
    raft.outbox.keepChunks.push({ from, snapshot: incoming.meta, offset, data, done });
    incoming.offset += data.length;
    incoming.checking = done;
  } else {
    sometimes("snapshot: a chunk is repeated or out of order");
  }
  // If the chunk was repeated or out of order, this asks for the right one (E17).
  if (!incoming.checking) answerOffset(raft, incoming);
}

/** The maximum number of received snapshots that wait for a slow disk (E12). */
const INSTALLS_MAX = 2;

function pendingInstalls({ inFlight, outbox }: Raft): number {
  let count = outbox.snapshot === undefined ? 0 : 1;
  for (const { snapshot } of inFlight) if (snapshot > 0) count++;
  return count;
}

/**
 * The transfer that `request` belongs to. A different sender, term or snapshot starts a new one,
 * because the bytes may differ (machine-5).
 */
function incomingFor(role: Follower, request: SnapshotRequest): Incoming {
  const { incoming } = role;
  if (incoming !== undefined) {
    if (isSameTransfer(incoming, request)) return incoming;
    sometimes("snapshot: a transfer replaces another");
  }
  role.incoming = {
    from: request.from,
    term: request.term,
    meta: {
      index: request.lastIndex,
      term: request.lastTerm,
      time: request.lastTime,
      members: request.members,
    },
    offset: 0,
    seq: request.seq,
    checking: false,
  };
  return role.incoming;
}

function isSameTransfer(incoming: Incoming, request: SnapshotRequest): boolean {
  const { from, term, meta } = incoming;
  const isSameSender = from === request.from && term === request.term;
  return isSameSender && meta.index === request.lastIndex && meta.term === request.lastTerm;
}

/**
 * The driver has checked a complete snapshot. Ignored if that transfer has ended in the
 * meantime (E11).
 */
export function onSnapshotChecked(raft: Raft, index: Index, term: Term, ok: boolean): void {
  const { role } = raft;
  const incoming = role.kind === "follower" ? role.incoming : undefined;
  if (incoming === undefined || !incoming.checking) {
    sometimes("snapshot: its transfer ends during the check");
    return;
  }
  if (incoming.meta.index !== index || incoming.meta.term !== term) return;
  (role as Follower).incoming = undefined;
  if (!ok) {
    sometimes("snapshot: a received one is damaged");
    answerOffset(raft, { ...incoming, offset: 0 });
    return;
  }
  if (raft.log.matches(index, term)) {
    // §7: the log already has what the snapshot covers, so keep it with everything that follows.
    sometimes("snapshot: the log already has what it covers");
    learnCommit(raft, index);
  } else if (index > raft.commit) {
    install(raft, incoming.meta);
  }
  answerInstalled(raft, incoming.from, incoming.seq, index, raft.commit);
}

/** §7: the snapshot replaces the whole log, including entries that conflict with it (E6). */
function install(raft: Raft, meta: SnapshotMeta): void {
  if (raft.applied < raft.commit) sometimes("snapshot: installed while entries wait to be applied");
  if (raft.log.lastIndex > raft.commit) sometimes("snapshot: replaces uncommitted entries");
  raft.log.reset(meta);
  clampInFlight(raft, 0);
  raft.written = meta.index;
  raft.snapshot = meta;
  raft.commit = meta.index;
  raft.handed = meta.index;
  raft.outbox.snapshot = meta;
  raft.outbox.restore = meta;
  raft.outbox.truncateFrom = 0;
  raft.outbox.compactTo = 0;
  note(raft, { kind: "snapshot-installed", index: meta.index, term: meta.term });
}

function answerOffset(raft: Raft, incoming: Incoming): void {
  const { from, seq, meta, offset } = incoming;
  emit(raft, snapshotResponse(raft, from, seq, meta.index, offset, false, 0));
}

/** Confirms that the log up to `matchIndex` is durable here; sent only when it is. */
function answerInstalled(
  raft: Raft,
  to: NodeId,
  seq: number,
  lastIndex: Index,
  matchIndex: Index,
): void {
  emit(raft, snapshotResponse(raft, to, seq, lastIndex, 0, true, matchIndex), matchIndex);
}

/** Answers a deposed leader, which only needs the higher term (see `refuseStaleAppend`). */
export function refuseStaleSnapshot(raft: Raft, request: SnapshotRequest): void {
  emit(raft, snapshotResponse(raft, request.from, 0, request.lastIndex, 0, false, 0));
}

function snapshotResponse(
  raft: Raft,
  to: NodeId,
  seq: number,
  lastIndex: Index,
  offset: number,
  installed: boolean,
  matchIndex: Index,
): SnapshotResponse {
  return {
    kind: "snapshot-response",
    from: raft.config.id,
    to,
    term: raft.term,
    seq,
    lastIndex,
    offset,
    installed,
    matchIndex,
  };
}

/** A snapshot-response of the current term. Returns why it is impossible, or "". */
export function onSnapshotResponse(raft: Raft, leader: Leader, response: SnapshotResponse): string {
  const peer = peerOf(leader, response.from);
  // From a member that was removed.
  if (peer === undefined) return "";
  if (response.seq > leader.seq) return "snapshot-response: answers a request that was never sent";
  if (response.matchIndex > raft.log.lastIndex)
    return "snapshot-response: matches beyond the leader's log";
  markHeard(raft, peer, response.seq);
  if (response.installed) {
    // This counts even if it comes late, because installing can take long (E3).
    peer.accepted(response.seq, response.matchIndex, leader.seq);
    if (peer.flow === "snapshot") onInstalled(raft, leader, peer);
    return "";
  }
  if (isNews(peer, response)) onChunkWanted(raft, leader, peer, response.offset);
  return "";
}

/**
 * Chunks that the driver has sent ahead carry the `seq` of an earlier request, so their answers
 * count if they show progress. Only the answer to the latest request can make the leader go back:
 * otherwise one lost chunk would be sent again for each chunk after it.
 */
function isNews({ outgoing, floorSeq }: Progress, { seq, offset }: SnapshotResponse): boolean {
  if (outgoing === undefined) return false;
  return seq === outgoing.seq || (seq >= floorSeq && offset > outgoing.offset);
}

/** The peer asks for the chunk at `offset`. */
function onChunkWanted(raft: Raft, leader: Leader, peer: Progress, offset: number): void {
  const { outgoing } = peer;
  if (outgoing === undefined) return;
  const { snapshotBytesPerSecond: limit } = raft.config;
  const chunkBytes = Math.max(0, offset - outgoing.offset);
  if (chunkBytes > 0) peer.lostAt = Number.NEGATIVE_INFINITY;
  if (limit > 0) outgoing.dueAt = raft.now + (chunkBytes * 1000) / limit;
  outgoing.offset = offset;
  outgoing.sentAt = Number.POSITIVE_INFINITY;
  // The peer starts again, perhaps because its check failed. Send the newest snapshot this time:
  // the old one may be damaged and would fail again (E16).
  const newest = raft.snapshot;
  if (offset !== 0 || newest === undefined || newest.index === outgoing.meta.index) return;
  peer.beginSnapshot(newest, leader.seq + 1);
}

function onInstalled(raft: Raft, leader: Leader, peer: Progress): void {
  if (peer.match >= raft.log.startIndex) {
    // The snapshot may have interrupted a stream, whose appends count as lost (seed 248).
    peer.next = peer.match + 1;
    peer.stream();
    note(raft, { kind: "peer-state", peer: peer.id, flow: "stream" });
  } else if (raft.snapshot !== undefined) {
    // While the peer was silent, the log it needs was compacted: send the newest snapshot.
    sometimes("snapshot: the log after it is compacted before it is installed");
    peer.beginSnapshot(raft.snapshot, leader.seq + 1);
  }
}

/**
 * The driver can't read the chunk, because the snapshot was replaced or is damaged. Starts again
 * with the newest one.
 */
export function onSnapshotUnreadable(raft: Raft, leader: Leader, to: NodeId, index: Index): void {
  const peer = peerOf(leader, to);
  if (peer?.outgoing === undefined || peer.outgoing.meta.index !== index) return;
  if (peer.outgoing.offset > 0) sometimes("snapshot: becomes unreadable during a transfer");
  if (raft.snapshot !== undefined) peer.beginSnapshot(raft.snapshot, leader.seq + 1);
  // Wait before the next attempt, in case this one is unreadable too.
  if (peer.outgoing !== undefined) peer.outgoing.sentAt = raft.now;
}
