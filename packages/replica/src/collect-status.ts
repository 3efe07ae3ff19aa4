/** Collects the status of a replica from its parts. */

import type { NodeId } from "@holdfast/raft";
import { troubleOf } from "./health.ts";
import { loneListWarning } from "./identity/second-cluster.ts";
import type { FilledOptions } from "./options.ts";
import type { ReplicaParts } from "./replica-parts.ts";
import { spareVotersOf } from "./spare-voters.ts";
import {
  type CoreStatus,
  type InternalStatus,
  type StatusDraft,
  snapshotProgress,
} from "./status.ts";
import type { OpenStore } from "./store/open-store.ts";
import { describeDamage } from "./store/store-errors.ts";

interface ReplicaView {
  coreStatus(): CoreStatus;
  reaches(id: NodeId): boolean;
  readonly isDurable: (id: NodeId) => boolean;
}

interface StoreAndErrors {
  readonly store: OpenStore;
  /** The error that has stopped the replica. */
  readonly failure: Error | undefined;
  /** The damage for which the start has given up data. */
  readonly lostData: Error | undefined;
}

export function collectStatus<R>(
  replica: ReplicaView,
  parts: ReplicaParts<R>,
  options: FilledOptions<R>,
  { store, failure, lostData }: StoreAndErrors,
): InternalStatus {
  const { identity, wal, snapshots } = store;
  const { damage } = parts.scrubber;
  const { raft, catchUp } = parts.driver;
  const now = parts.driver.now();
  const snapshotIndex = snapshots.newest()?.index ?? 0;
  const snapshotFailure = parts.chunks.shortage ?? parts.snapshots.failure;
  const damaged = snapshots.damaged.at(-1)?.error.message;
  const progress = snapshotProgress(raft, parts.chunks.incomingBytes, parts.snapshots.taking);
  // A spread would take longer than all the rest.
  const core = replica.coreStatus();
  const status: StatusDraft = {
    clusterId: identity.clusterId,
    format: parts.sessions.format,
    state: core.state,
    walBytes: wal.usedBytes,
    snapshotIndex,
    snapshotBytes: snapshotIndex === 0 ? 0 : snapshots.bytesOf(snapshotIndex),
    usesPacks: identity.mayHavePacks,
    waitingProposals: parts.proposals.size,
    waitingReads: parts.reads.pending,
    waitingWrites: parts.disk.pending,
    isDiskFull: [wal, parts.formats].some((one) => one.isWaitingForSpace),
    waitingEntries: parts.pump.pending,
    waitingSnapshots: parts.snapshots.pending + parts.chunks.pending,
    waitingBytes:
      parts.proposals.unsentBytes +
      parts.disk.pendingBytes +
      parts.pump.pendingBytes +
      parts.chunks.waitingBytes,
    refusedPackets: parts.receiver.refusedPackets,
    id: core.id,
    role: core.role,
    term: core.term,
    leader: core.leader,
    commit: core.commit,
    applied: core.applied,
    lastIndex: core.lastIndex,
    durable: core.durable,
    diskWaitMs: core.diskWaitMs,
    logStart: parts.retention.startIndex,
    refusedBy: core.refusedBy,
    peers: core.peers,
  };
  if (failure !== undefined) status.failure = failure.message;
  if (catchUp.ledAt !== undefined) status.leaderHeardMsAgo = now - catchUp.ledAt;
  const spare = spareVotersOf(raft, (id) => replica.reaches(id), replica.isDurable);
  if (spare !== undefined && core.state === "running") status.spareVoters = spare;
  if (progress !== undefined) status.snapshotProgress = progress;
  if (snapshotFailure !== undefined) status.snapshotFailure = snapshotFailure;
  if (damaged !== undefined) status.damagedSnapshot = damaged;
  if (damage !== undefined) status.damagedFile = describeDamage(damage);
  if (lostData !== undefined) status.lostData = describeDamage(lostData);
  const { config, neighborhood } = options;
  const warning = neighborhood ? undefined : loneListWarning(config.members.voters, raft);
  if (warning !== undefined) status.settingsWarning = warning;
  const trouble = troubleOf(status, {
    raft,
    network: options.network,
    now,
    waiting: parts.handshakes.trouble,
    listing: parts.handshakes.listing,
    neighborhood,
    overdue: catchUp.overdue(status.applied, now),
    pump: parts.pump,
  });
  if (trouble !== undefined) [status.troubleCode, status.trouble] = trouble;
  return status;
}
