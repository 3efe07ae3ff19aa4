/**
 * Finds what a server still holds when there is nothing left to do. Queues, windows and budgets
 * must be empty, and log and disk as short as the options allow (G1, G2, G6).
 */

import type { Index, NodeId, Raft } from "@holdfast/raft";
import { isSendingSnapshot } from "@holdfast/raft";
import type { ReplicaStatus } from "@holdfast/replica";
import { snapshotIndexOf } from "@holdfast/replica";
import { snapshotsNamedIn, unlistedPacksOn } from "../checks/durable-packs.ts";
import { entryBytesOn } from "./backlog.ts";
import type { Server } from "./server.ts";
import type { Watch } from "./watch.ts";

type Leader = Extract<Raft["role"], { kind: "leader" }>;

/** Default of `snapshotsKept`. */
const SNAPSHOTS_KEPT = 2;

/** The first thing that this `server` of the `core` should have released; undefined if none. */
export function heldBy(
  server: Server,
  core: ReadonlySet<NodeId>,
  watch: Watch,
): string | undefined {
  const status = server.life?.replica?.status();
  const { raft } = server;
  if (status === undefined || raft === undefined) return "no process";
  return (
    status.trouble ??
    waitingIn(status, raft) ??
    (raft.role.kind === "leader" ? takenBy(raft.role, core) : undefined) ??
    filesOn(server, status, raft, watch) ??
    overdueOn(server, raft, watch) ??
    longLogOf(server, raft, watch) ??
    windowOf(server, raft)
  );
}

function overdueOn(
  { knobs, disk }: Server,
  { applied, snapshot }: Raft,
  watch: Watch,
): string | undefined {
  const { snapshotEveryEntries: every = 0 } = knobs;
  if (every === 0 || applied - (snapshot?.index ?? 0) <= every) return undefined;
  if (watch.excuses("late-snapshot", disk.failures > 0)) return undefined;
  return "entries that should be in a snapshot";
}

function waitingIn(status: ReplicaStatus, { log, term }: Raft): string | undefined {
  const { commit, lastIndex, applied } = status;
  // A leader that starts without a no-op can't commit the entries of earlier terms before it has a
  // new one (§5.4.2, seed 92007829).
  const due = log.lastTerm === term ? lastIndex : commit;
  if (commit !== due || applied !== commit) return "entries that are not applied";
  if (status.waitingProposals > 0) return `${status.waitingProposals} proposals`;
  if (status.waitingReads > 0) return `${status.waitingReads} reads`;
  if (status.waitingWrites > 0) return `${status.waitingWrites} writes`;
  if (status.waitingEntries > 0) return `${status.waitingEntries} applied entries`;
  if (status.waitingSnapshots > 0) return `${status.waitingSnapshots} snapshots or chunks`;
  return status.waitingBytes > 0 ? `a budget of ${status.waitingBytes} bytes` : undefined;
}

/** Every peer in the core must be in `stream`, with an empty window. */
function takenBy(leader: Leader, core: ReadonlySet<NodeId>): string | undefined {
  if (leader.uncommittedBytes !== 0) return `a budget of ${leader.uncommittedBytes} bytes`;
  const busy = leader.peers.find(
    ({ id, flow, bytesInWindow }) => core.has(id) && (flow !== "stream" || bytesInWindow !== 0),
  );
  return busy === undefined ? undefined : `a window to ${busy.id}`;
}

/** Files that nothing needs must be gone, without a further snapshot (space-1). */
function filesOn(
  server: Server,
  status: ReplicaStatus,
  raft: Raft,
  watch: Watch,
): string | undefined {
  const { disk, durable, knobs } = server;
  const unfinished = disk.names().find((name) => /^snapshot-.*\.tmp$/.test(name));
  if (unfinished !== undefined) return `the file ${unfinished}`;
  if (durable.hasObsoleteSegment) return "a segment that is no longer needed";
  const stored = storedOn(server);
  // A damaged snapshot keeps its name, and all packs, until a newer one is saved.
  if (status.damagedSnapshot !== undefined && (stored.at(-1) ?? 0) > status.snapshotIndex) {
    return undefined;
  }
  // A snapshot that the node has failed to read keeps its name, but can't be its fallback (E16).
  // The status names only the last such snapshot, so the others come from the disk.
  const last = status.damagedSnapshot;
  const unread = last ? snapshotsNamedIn([last, ...disk.calls.failedFiles].join(), disk) : [];
  const sound = stored.filter((index) => index >= status.snapshotIndex || !unread.includes(index));
  const oldestOf = (indexes: readonly Index[]): Index =>
    Math.max(indexes.at(-(knobs.snapshotsKept ?? SNAPSHOTS_KEPT)) ?? 0, durable.startIndex);
  const old = stored
    .filter((index) => index < oldestOf(stored) && !isSendingSnapshot(raft, index))
    .find((index) => !watch.excuses("unread-fallback", index >= oldestOf(sound)));
  if (old !== undefined) return `a snapshot at ${old} that no start would use`;
  const unlisted = status.damagedSnapshot === undefined ? unlistedPacksOn(disk) : [];
  const pack = unlisted.find((name) => server.life?.machine.needsPack?.(name) !== true);
  return pack === undefined ? undefined : `the file ${pack} that no checkpoint lists`;
}

function longLogOf(server: Server, raft: Raft, watch: Watch): string | undefined {
  const held = logOf(server, raft);
  // A snapshot that was unreadable in this life counts as damaged, so it is not used.
  return held && watch.excuses("unread-fallback", server.disk.failures > 0) ? undefined : held;
}

function logOf(server: Server, raft: Raft): string | undefined {
  if (raft.snapshot === undefined) return undefined;
  const { snapshotsKept = SNAPSHOTS_KEPT } = server.knobs;
  const { log, snapshot } = raft;
  const older = storedOn(server).at(-snapshotsKept) ?? 0;
  const tail = startOfTail(server, raft, snapshot.index);
  const needed = hasLatePeer(raft, snapshot.index) ? Math.min(tail, older) : tail;
  if (log.startIndex < needed && !isHeld(raft)) {
    return `a log from ${log.startIndex} on that is only needed from ${needed} on`;
  }
  const onDisk = server.durable.startIndex;
  const neededOnDisk = Math.min(log.startIndex, older);
  if (onDisk >= neededOnDisk) return undefined;
  return `a log on disk from ${onDisk} on that is only needed from ${neededOnDisk} on`;
}

/** Memory may keep the last entry and uncommitted ones beyond its limit (space-7). */
function windowOf({ knobs }: Server, { log, commit }: Raft): string | undefined {
  const { logMemoryBytes } = knobs;
  if (logMemoryBytes === undefined) return undefined;
  const last = Math.min(commit, log.lastIndex - 1);
  const bytes = log.bytesAfter(log.inMemoryAfter, last);
  return bytes > logMemoryBytes ? `${bytes} bytes of entries in memory` : undefined;
}

/** Only for such a peer may a leader keep more than the trailing entries in memory (space-6). */
function hasLatePeer({ role }: Raft, snapshotIndex: Index): boolean {
  return role.kind === "leader" && role.peers.some(({ match }) => match < snapshotIndex);
}

function storedOn({ disk }: Server): readonly Index[] {
  return disk.names().flatMap((name) => snapshotIndexOf(name) ?? []);
}

/**
 * Whether the older of two snapshots is useless, because the disk lacks entries after it (E16,
 * space-5). Only a snapshot that was received from the leader may have no log before it.
 */
export function lacksLogOfOlder(server: Server, watch: Watch): boolean {
  const { snapshotsKept = SNAPSHOTS_KEPT } = server.knobs;
  const { raft } = server;
  if (snapshotsKept === 1 || raft?.snapshot === undefined) return false;
  const { startIndex } = server.durable;
  const [older = 0] = storedOn(server).slice(-2);
  const lacks = startIndex > older && startIndex !== raft.snapshot.index;
  return lacks && !watch.excuses("full-disk", server.disk.failures > 0);
}

/** Where the log may start by `trailingEntries` and `trailingBytes`. */
function startOfTail(server: Server, { log, config }: Raft, index: Index): Index {
  let start = index;
  let bytes = 0;
  while (start > log.startIndex && index - start < config.trailingEntries) {
    bytes += entryBytesOn(server, log, start);
    if (bytes > config.trailingBytes) break;
    start--;
  }
  return start;
}

/** A peer outside the core may never finish receiving its snapshot. */
function isHeld({ role }: Raft): boolean {
  return (
    role.kind === "leader" && role.peers.some(({ receivedBytes }) => receivedBytes !== undefined)
  );
}
