/** Log compaction: which entries a node drops after a snapshot (paper §7). */

import { type Index, isCount } from "./entry.ts";
import type { Input } from "./input.ts";
import { note } from "./outbox.ts";
import type { Progress } from "./progress.ts";
import { beginSnapshot } from "./replicate.ts";
import { sometimes } from "./sometimes.ts";
import type { Raft } from "./state.ts";

type SnapshotTaken = Extract<Input, { kind: "snapshot-taken" }>;

/**
 * A leader keeps the log for a peer that is receiving a snapshot, until the log has grown by this
 * many bytes more than the peer has received. Then the peer starts again with the newest snapshot:
 * it would never catch up, and its backlog would fill the leader's disk.
 */
const LAG_BYTES_MAX = 64 << 20;

/**
 * Drops the log up to a durable snapshot as of `index`, except for the most recent entries and
 * those after `neededAfter` (§7).
 */
export function onSnapshotTaken(raft: Raft, taken: SnapshotTaken): string {
  const { index, neededAfter = index } = taken;
  if (!isCount(index) || index > raft.applied) return "snapshot-taken: beyond what was applied";
  const { log, config } = raft;
  const newest = raft.snapshot?.index ?? 0;
  // A snapshot that is older than the newest one, perhaps received from the leader, changes
  // nothing (E8).
  if (index < newest || index === 0) {
    if (index > 0) sometimes("snapshot: a local one is outdated");
    return "";
  }
  if (index > newest) {
    const time = taken.time ?? log.at(index).time;
    raft.snapshot = { index, term: log.termAt(index), time, members: log.membersAt(index) };
  }
  const tail = log.startOfTail(index, config.trailingEntries, config.trailingBytes);
  raft.compactableTo = Math.min(tail, neededAfter);
  restartSlowTransfers(raft);
  compactLog(raft);
  return "";
}

/**
 * Drops the entries that are no longer needed. Also runs between snapshots, because a peer may have
 * caught up.
 */
export function compactLog(raft: Raft): void {
  const { log } = raft;
  if (raft.compactableTo <= log.startIndex && log.unreadable <= log.startIndex) return;
  // A peer that needs an unreadable entry then gets the snapshot (space-7).
  const unreadable = Math.min(log.unreadable, raft.snapshot?.index ?? 0);
  const target = Math.max(unreadable, Math.min(raft.compactableTo, logNeededAfter(raft)));
  if (target <= log.startIndex) return;
  log.compactTo(target);
  raft.outbox.compactTo = target;
  note(raft, { kind: "compacted", index: target });
}

/**
 * Whether a live peer is receiving the snapshot as of `index` from this leader. Then it must be
 * kept until the transfer ends, even if there are newer ones (E4).
 */
export function isSendingSnapshot(raft: Raft, index: Index): boolean {
  return recoveringPeers(raft).some(({ outgoing }) => outgoing?.meta.index === index);
}

/**
 * Peers that are receiving a snapshot need the log after this index. Without it they would need
 * another snapshot as soon as they have installed this one, and with frequent snapshots they would
 * never catch up (E4).
 */
function logNeededAfter(raft: Raft): Index {
  let index = Number.POSITIVE_INFINITY;
  for (const peer of recoveringPeers(raft)) index = Math.min(index, needsLogAfter(peer));
  if (index !== Number.POSITIVE_INFINITY)
    sometimes("snapshot: the log is kept for a peer that receives one");
  return index;
}

function recoveringPeers({ role, now, config }: Raft): readonly Progress[] {
  if (role.kind !== "leader") return [];
  const since = now - config.electionTimeoutMaxMs;
  return role.peers.filter(({ receivedBytes, heardAt }) => {
    return receivedBytes !== undefined && heardAt > since;
  });
}

/** The peer needs the log after this index. */
function needsLogAfter({ outgoing, match }: Progress): Index {
  return outgoing?.meta.index ?? match;
}

/** Peers that have fallen too far behind start again with the newest snapshot. */
function restartSlowTransfers(raft: Raft): void {
  const { role, snapshot, log } = raft;
  if (role.kind !== "leader" || snapshot === undefined) return;
  for (const peer of role.peers) {
    if (peer.receivedBytes === undefined) continue;
    const neededAfter = needsLogAfter(peer);
    const lagBytesMax = LAG_BYTES_MAX + (peer.outgoing?.offset ?? peer.receivedBytes);
    const canCatchUp =
      neededAfter >= log.startIndex && log.bytesAfter(neededAfter, snapshot.index) <= lagBytesMax;
    if (!canCatchUp) beginSnapshot(raft, role, peer);
  }
}
