/**
 * Linearizable reads without a log entry: ReadIndex (thesis §6.4). A majority confirms that no
 * later leader has committed anything that the reader could miss.
 */

import { NO_NODE, type NodeId } from "./entry.ts";
import { isMajority, reachedByMajority } from "./quorum.ts";
import { sendEmpty } from "./replicate.ts";
import { sometimes } from "./sometimes.ts";
import { type Leader, peerOf, type Raft } from "./state.ts";

/** Reads that may wait for a majority. A leader that is cut off collects them until it notices. */
export const READS_MAX = 10_000;

/** Takes a read. It comes back in the effects, in `reads` or in `failedReads`. */
export function read(raft: Raft, id: number, from: NodeId = NO_NODE): void {
  const { role, config, reads, commit, outbox } = raft;
  // Without an entry of its own term, the leader may never learn what is committed (reads-1).
  const canConfirm = role.kind === "leader" && config.noop && reads.length < READS_MAX;
  if (!canConfirm) {
    outbox.failedReads.push(id);
    return;
  }
  const index = Math.max(commit, role.firstIndex);
  const peer = peerOf(role, from);
  // A peer that lags gains from a round, which sends it the commit index and any paced entries.
  const isCurrent = peer?.match === raft.log.lastIndex && peer.commitSent >= index;
  // This deviates from the thesis: the request counts as the answer of its sender, which knew no
  // later leader after the read had begun. It proves nothing for any other read (reads-7).
  if (isCurrent && isMajority(raft.log.members, (voter) => voter === from || voter === config.id)) {
    outbox.reads.push({ id, index });
  } else reads.push({ id, index, after: role.seq });
}

/**
 * Confirms the reads that a majority has answered for, and asks the voters about the others. Runs
 * once for a batch of steps, so that they share a round (reads-3).
 */
export function settleReads(raft: Raft): void {
  const { reads, role, outbox } = raft;
  if (reads.length === 0) return;
  if (role.kind !== "leader") {
    sometimes("reads: their leader steps down");
    for (const { id } of reads.splice(0)) outbox.failedReads.push(id);
    return;
  }
  const confirmed = countConfirmed(raft, role);
  for (const { id, index } of reads.splice(0, confirmed)) outbox.reads.push({ id, index });
  const newest = reads.at(-1);
  if (newest !== undefined) askVoters(raft, role, newest.after);
}

/** The number of reads, from the oldest, that are confirmed (reads-1, reads-2). */
function countConfirmed(raft: Raft, leader: Leader): number {
  const { reads, log, config, commit } = raft;
  const answered = reachedByMajority(log.members, (id) =>
    id === config.id ? leader.seq + 1 : (peerOf(leader, id)?.answered ?? 0),
  );
  const waiting = reads.findIndex(({ after, index }) => after >= answered || index > commit);
  return waiting < 0 ? reads.length : waiting;
}

/**
 * Sends every voter an append-request that left after the newest read, if it has had none. It is
 * empty, because the answer to entries waits for the disk (reads-3).
 */
function askVoters(raft: Raft, leader: Leader, after: number): void {
  for (const peer of leader.peers) {
    if (peer.asked > after || !peer.hasVote) continue;
    const { sentAt } = peer;
    sendEmpty(raft, leader, peer);
    peer.asked = leader.seq;
    // Frequent reads must not delay the entries that wait for `coalesceMs`.
    peer.sentAt = sentAt;
  }
}
