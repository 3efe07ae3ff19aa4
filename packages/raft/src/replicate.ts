/** What a leader sends: entries, heartbeats and snapshots (paper §5.2, §5.3, §7). */

import { assert } from "./assert.ts";
import { type Entry, entryBytes, type Index } from "./entry.ts";
import type { AppendRequest } from "./message.ts";
import { emit, note } from "./outbox.ts";
import type { Progress } from "./progress.ts";
import { sometimes } from "./sometimes.ts";
import { type Leader, type Raft, sendableIndex } from "./state.ts";

const NEVER = Number.POSITIVE_INFINITY;
const NO_ENTRIES: readonly Entry[] = [];
/** `seq` of a request that needs no answer. */
const SEQ_WITHOUT_ANSWER = 0;

/** More bytes than this delay the next message noticeably: they take 66 ms at 8 Mbit/s. */
export const LARGE_BYTES: number = 64 << 10;

/** Whether entries seem to be queued on the link to this peer (links-1). */
export function isCongested({ now, config }: Raft, peer: Progress): boolean {
  return peer.bytesInWindow > LARGE_BYTES && now >= peer.oldestSentAt() + config.heartbeatMs / 2;
}

/**
 * Sends each peer what it needs, as far as its window allows. Runs once for a batch of steps, so
 * their entries share a message.
 */
export function replicate(raft: Raft, leader: Leader): void {
  for (const peer of leader.peers) {
    const hasAll = peer.next > raft.log.lastIndex && peer.commitSent >= raft.commit;
    if (hasAll && peer.flow === "stream" && peer.commitIndexDueAt === NEVER) continue;
    if (peer.flow !== "snapshot" && peer.next <= raft.log.startIndex)
      beginSnapshot(raft, leader, peer);
    if (peer.flow === "snapshot") sendChunk(raft, leader, peer);
    else if (peer.next <= sendableIndex(raft, peer)) sendEntries(raft, leader, peer);
    if (!peer.silent && peer.next > sendableIndex(raft, peer)) sendCommitIndex(raft, leader, peer);
  }
}

/**
 * Sends a heartbeat after an interval without messages, and probes where the logs match (§5.2). If
 * entries are waiting for `coalesceMs`, it sends them instead. An empty request would delay them
 * again, and forever if `coalesceMs` is as long as `heartbeatMs` (simulated seed 5138).
 */
export function sendHeartbeat(raft: Raft, leader: Leader, peer: Progress): void {
  if (peer.flow !== "snapshot" && hasEntriesToSend(raft, peer)) {
    const before = leader.seq;
    sendBatches(raft, leader, peer);
    if (leader.seq > before && !isCongested(raft, peer)) return;
  }
  const canProbe = peer.flow === "probe" && peer.next > raft.log.startIndex;
  if (canProbe && peer.messagesInWindow === 0) sendProbe(raft, leader, peer);
  else sendEmpty(raft, leader, peer);
}

function sendEntries(raft: Raft, leader: Leader, peer: Progress): void {
  if (raft.now >= peer.sentAt + raft.config.coalesceMs) sendBatches(raft, leader, peer);
}

/** Whether the next entry for this peer exists and isn't compacted. */
function hasEntriesToSend(raft: Raft, peer: Progress): boolean {
  return peer.next <= sendableIndex(raft, peer) && peer.next > raft.log.startIndex;
}

function sendBatches(raft: Raft, leader: Leader, peer: Progress): void {
  const { windowMessages, windowBytes, messageBytesMax } = raft.config;
  const last = sendableIndex(raft, peer);
  while (peer.next <= last && peer.canSendEntries(windowMessages, windowBytes)) {
    const entries = raft.log.sliceBytes(peer.next, last, messageBytesMax);
    const request = appendRequest(raft, peer, ++leader.seq, peer.next - 1, entries);
    let bytes = 0;
    for (const entry of entries) bytes += entryBytes(entry);
    peer.sent(request.seq, peer.next + entries.length - 1, bytes, raft.now);
    emit(raft, request);
  }
  if (peer.flow === "stream" && peer.next <= last) {
    sometimes("leading: the window to a peer is full");
  }
}

/** Whether the peer could commit more entries than it knows of. */
function canCommitMore({ commit, log }: Raft, peer: Progress): boolean {
  const peerHas = lastIndexAt(peer);
  // No request can refer to an entry before the start of the log. Trying would send one after
  // every step.
  return peerHas >= log.startIndex && Math.min(commit, peerHas) > peer.commitSent;
}

/**
 * The last index that the peer has, at least in memory. It may apply entries that a majority has on
 * disk before its own disk has them.
 */
function lastIndexAt({ flow, next, match }: Progress): Index {
  return flow === "stream" ? next - 1 : match;
}

/**
 * Sends a new commit index without entries. It first waits for entries to travel with, unless a
 * client of the peer is waiting for the commit. A peer in flow `stream` needn't answer, because it
 * answers for its entries. If this message is lost or overtakes the entries, the next heartbeat
 * brings the commit index.
 */
function sendCommitIndex(raft: Raft, leader: Leader, peer: Progress): void {
  const { coalesceMs, commitIndexDelayMs } = raft.config;
  if (canCommitMore(raft, peer)) {
    const isAwaited = peer.awaited > peer.commitSent || raft.now < peer.watchedUntil;
    const due = isAwaited ? peer.sentAt + coalesceMs : raft.now + commitIndexDelayMs;
    peer.commitIndexDueAt = Math.min(peer.commitIndexDueAt, due);
  }
  if (raft.now < peer.commitIndexDueAt) return;
  if (peer.flow !== "stream") sendHeartbeat(raft, leader, peer);
  else emit(raft, appendRequest(raft, peer, SEQ_WITHOUT_ANSWER, lastIndexAt(peer), NO_ENTRIES));
}

/**
 * An empty append-request after the entry before `next`. The answer shows whether the logs
 * match there.
 */
function sendProbe(raft: Raft, leader: Leader, peer: Progress): void {
  const request = appendRequest(raft, peer, ++leader.seq, peer.next - 1, NO_ENTRIES);
  peer.sent(request.seq, peer.next - 1, 0, raft.now);
  emit(raft, request);
}

/**
 * An empty append-request after an entry that is known to match, so a peer that lags or receives
 * messages out of order can't refuse it (B12).
 */
export function sendEmpty(raft: Raft, leader: Leader, peer: Progress): void {
  const prevIndex = peer.match >= raft.log.startIndex ? peer.match : 0;
  emit(raft, appendRequest(raft, peer, ++leader.seq, prevIndex, NO_ENTRIES));
  peer.sentAt = raft.now;
}

/**
 * Repeats the last request in flight as an empty one that follows its entries. It waits for them on
 * the link, so the peer refuses it only if some were lost (links-3).
 */
export function askForReceipt(raft: Raft, peer: Progress): void {
  const seq = peer.windowSeq.at(-1) as number;
  emit(raft, appendRequest(raft, peer, seq, peer.next - 1, NO_ENTRIES));
  peer.windowMovedAt = raft.now;
}

/** An empty append-request that the peer refuses unless it has this entry, at least in memory. */
export function askForEntry(raft: Raft, leader: Leader, peer: Progress, index: Index): void {
  emit(raft, appendRequest(raft, peer, ++leader.seq, index, NO_ENTRIES));
}

function appendRequest(
  raft: Raft,
  peer: Progress,
  seq: number,
  prevIndex: Index,
  entries: readonly Entry[],
): AppendRequest {
  // The peer learns this much if it accepts. A refusal or a loss resets it.
  const covered = prevIndex + entries.length;
  peer.commitSent = Math.max(peer.commitSent, Math.min(raft.commit, covered));
  // A request that has to wait on the link doesn't replace a heartbeat.
  if (!isCongested(raft, peer)) peer.sentAt = raft.now;
  peer.commitIndexDueAt = NEVER;
  return {
    kind: "append-request",
    from: raft.config.id,
    to: peer.id,
    term: raft.term,
    seq,
    prevIndex,
    prevTerm: prevIndex === 0 ? 0 : raft.log.termAt(prevIndex),
    commit: raft.commit,
    durable: raft.log.durable,
    entries,
  };
}

/** The entries that the peer needs are compacted, so it gets the newest snapshot (§7). */
export function beginSnapshot(raft: Raft, leader: Leader, peer: Progress): void {
  const { snapshot } = raft;
  assert(snapshot !== undefined, "replicate: compacted log without a snapshot");
  peer.beginSnapshot(snapshot, leader.seq + 1);
  note(raft, { kind: "peer-state", peer: peer.id, flow: "snapshot" });
}

/**
 * Asks the driver for the chunk that the peer needs next. A silent peer gets none until it answers
 * something.
 */
function sendChunk(raft: Raft, leader: Leader, peer: Progress): void {
  const { outgoing } = peer;
  assert(outgoing !== undefined, "replicate: snapshot flow without a snapshot");
  if (peer.silent || outgoing.sentAt !== NEVER || raft.now < outgoing.dueAt) return;
  outgoing.seq = ++leader.seq;
  outgoing.sentAt = raft.now;
  raft.outbox.sendChunks.push({
    to: peer.id,
    term: raft.term,
    seq: outgoing.seq,
    snapshot: outgoing.meta,
    offset: outgoing.offset,
  });
}

/**
 * The peer has answered request `seq` in this term: it counts for check-quorum and reads, and is no
 * longer silent.
 */
export function markHeard(raft: Raft, peer: Progress, seq: number): void {
  peer.heardAt = raft.now;
  peer.answered = Math.max(peer.answered, seq);
  peer.silent = false;
  if (seq >= peer.overdueSeq) peer.overdueSeq = 0;
}
