/**
 * The commit rule: when a leader commits an entry, and when a follower does (paper §5.3, §5.4.2).
 */

import { assert } from "./assert.ts";
import { entryBytes, type Index } from "./entry.ts";
import { note } from "./outbox.ts";
import { reachedByMajority } from "./quorum.ts";
import { sometimes } from "./sometimes.ts";
import { type Leader, peerOf, type Raft } from "./state.ts";

/**
 * Commits the entries that a majority has on disk, if the last one is of the current term. Returns
 * whether the commit index grew.
 */
export function advanceCommit(raft: Raft, leader: Leader): boolean {
  const { log, config } = raft;
  const index = reachedByMajority(log.members, (id) =>
    id === config.id ? log.durable : (peerOf(leader, id)?.match ?? 0),
  );
  // §5.4.2: only entries of the current term are committed by counting replicas (Figure 8).
  // All earlier entries are committed with them (B1).
  if (index <= raft.commit) return false;
  if (log.termAt(index) !== raft.term) {
    sometimes("commit: a majority has an entry of an earlier term, which must wait");
    return false;
  }
  if (log.termAt(raft.commit + 1) !== raft.term) {
    sometimes("commit: entries of earlier terms are committed with a later one");
  }
  if (log.durable < index) sometimes("commit: before the leader's own write is durable");
  // Only a start unloads uncommitted entries, so those are of earlier terms.
  for (let at = Math.max(raft.commit, log.unloadedTo) + 1; at <= index; at++) {
    const entry = log.at(at);
    if (entry.term === raft.term) leader.uncommittedBytes -= entryBytes(entry);
  }
  assert(leader.uncommittedBytes >= 0, "advanceCommit: budget leaks");
  raft.commit = index;
  note(raft, { kind: "committed", index });
  return true;
}

/**
 * Advances a follower's commit index to `index`. The log must be known to match the leader's up to
 * there (B4).
 */
export function learnCommit(raft: Raft, index: Index): void {
  if (index <= raft.commit) return;
  assert(index <= raft.log.lastIndex, "learnCommit: beyond the log");
  raft.commit = index;
  note(raft, { kind: "committed", index });
}
