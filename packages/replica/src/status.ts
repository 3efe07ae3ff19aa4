/** The status of a replica: plain data for people, dashboards and tests. */

import {
  type Flow,
  type Index,
  leaderOf,
  NO_NODE,
  type NodeId,
  type Raft,
  type Term,
} from "@holdfast/raft";
import { isOutside, isRemoved } from "./identity/member-records.ts";
import type { Clock } from "./ports.ts";

/** What the leader knows about one peer. */
export interface PeerStatus {
  readonly id: NodeId;
  /** The peer's log is known to be durable and identical up to this index. */
  readonly match: Index;
  /** The index of the next entry to send. */
  readonly next: Index;
  readonly flow: Flow;
  /** Milliseconds since the peer was last heard, or since this node became leader. */
  readonly heardMsAgo: number;
}

/** A snapshot that is being taken here, or received from the leader. */
export interface SnapshotProgress {
  readonly kind: "taking" | "receiving";
  readonly index: Index;
  /** Bytes received, from 0 to 1. Absent while taking one, as its size isn't known before. */
  readonly share?: number;
}

/** Entries of the same term, one after the other. */
export interface TermRun {
  /** Index of the first one. */
  readonly first: Index;
  readonly term: Term;
}

export type ReplicaState = "running" | "failed" | "closed";

export interface ReplicaStatus {
  readonly id: NodeId;
  readonly state: ReplicaState;
  /** Random id of the cluster; 0 until it is founded. */
  readonly clusterId: number;
  /**
   * The cluster format at the last applied entry. A newer one begins once all members run a release
   * that has it, and never ends. After that, no member can go back to an earlier release.
   */
  readonly format: number;
  /** The error message; only in state `failed`. */
  readonly failure?: string;
  /**
   * Why this node can't be relied on now, as the predicate of a sentence: "knows no leader". Absent
   * while it runs, hears its leader (or, as leader, a majority) and keeps up with what is
   * committed. After a start it is present until the node has caught up.
   */
  readonly trouble?: string;
  readonly role: "follower" | "pre-candidate" | "candidate" | "leader";
  readonly term: Term;
  /** Id of the leader, which may be this node; 0 if unknown. */
  readonly leader: NodeId;
  /**
   * Time since this node last heard from a leader or led itself, in ms. Absent if it never has.
   * When a node has just become the leader, this is how long the cluster was without one.
   */
  readonly leaderHeardMsAgo?: number;
  /**
   * How many more voters may fail before writes stop. The leader counts those that answer and keep
   * up. Other members count those that they are connected to, so they may count too many. A voter
   * that has reported a full disk or a lost directory doesn't count. Absent while this node knows
   * no leader, or isn't a member.
   */
  readonly spareVoters?: number;
  readonly commit: Index;
  readonly applied: Index;
  readonly lastIndex: Index;
  /** The log is on the local disk up to here. */
  readonly durable: Index;
  /** The log on disk holds the entries after this index. */
  readonly logStart: Index;
  /**
   * Size of the log on disk, in bytes, without unused space. Memory holds only its newer part.
   */
  readonly walBytes: number;
  /** The last index covered by the newest snapshot on disk; 0 if there is none. */
  readonly snapshotIndex: Index;
  readonly snapshotBytes: number;
  /**
   * The directory has had packs. This stays true when the store
   * shrinks and its packs are removed.
   */
  readonly usesPacks: boolean;
  readonly snapshotProgress?: SnapshotProgress;
  /** Why the last local snapshot could not be saved; absent after a success. */
  readonly snapshotFailure?: string;
  /**
   * Set if a snapshot was found damaged, at the last start or since: the file and the reason. The
   * node uses an older one, or saves a new one. Check the disk.
   */
  readonly damagedSnapshot?: string;
  /**
   * Set if another file was found damaged, at the last start or since, and the node could go on:
   * the file and the reason. Check the disk.
   */
  readonly damagedFile?: string;
  /**
   * Set if the node began again as a new one at the last start, because its data was damaged or
   * that of a second cluster: the reason. The old files are still there, with the ending `.lost`.
   */
  readonly lostData?: string;
  /** Set while its options would do harm after a loss of its disk. Worded like `trouble`. */
  readonly settingsWarning?: string;
  /** Proposed commands whose outcome isn't known yet, even if their callers no longer wait. */
  readonly waitingProposals: number;
  /** Pending calls of `read`. */
  readonly waitingReads: number;
  /** Writes to the log that are not on disk yet. */
  readonly waitingWrites: number;
  /** Time since the oldest of these writes was given to the disk, in ms; 0 if there is none. */
  readonly diskWaitMs: number;
  /** The disk has no space for the log. The node goes on by itself once there is some. */
  readonly isDiskFull: boolean;
  /** Committed entries that the state machine has not applied yet. */
  readonly waitingEntries: number;
  /**
   * Snapshots requested or being taken, and snapshot chunks that the disk is reading or writing
   * for peers.
   */
  readonly waitingSnapshots: number;
  /** Memory taken by data that waits for a leader, the disk or the state machine, in bytes. */
  readonly waitingBytes: number;
  /** Received packets that could not be decoded. */
  readonly refusedPackets: number;
  /** Nodes that refused to vote for this one in its current election. */
  readonly refusedBy: readonly NodeId[];
  /** Empty unless this node leads. */
  readonly peers: readonly PeerStatus[];
}

/** The status as a member gets it from its replica. Programs get only `ReplicaStatus`. */
export interface InternalStatus extends ReplicaStatus {
  /** The kind of `trouble`, by which a member lists it among its conditions. */
  readonly troubleCode?:
    | ("stopped" | "closed" | "disk-full" | "disk-silent" | "busy" | "behind")
    | ("no-cluster" | "no-leader" | "no-quorum" | "not-a-member" | "joining" | "replacing");
}

/** The part of the status that takes no work to find out. */
export type CoreStatus = Pick<
  ReplicaStatus,
  | "id"
  | "state"
  | "isDiskFull"
  | "role"
  | "term"
  | "leader"
  | "commit"
  | "applied"
  | "lastIndex"
  | "durable"
  | "diskWaitMs"
  | "refusedBy"
  | "peers"
>;

/** A status that is being put together. */
export type StatusDraft = { -readonly [K in keyof InternalStatus]: InternalStatus[K] };

export function coreStatus(
  raft: Raft,
  now: number,
  state: ReplicaState,
  isDiskFull: boolean,
): CoreStatus {
  const { role } = raft;
  return {
    id: raft.config.id,
    state,
    isDiskFull,
    role: role.kind,
    term: raft.term,
    leader: leaderOf(raft),
    commit: raft.commit,
    applied: raft.applied,
    lastIndex: raft.log.lastIndex,
    durable: raft.log.durable,
    diskWaitMs: Math.max(0, now - (raft.inFlight[0]?.since ?? now)),
    refusedBy: "refused" in role ? role.refused : [],
    peers: role.kind === "leader" ? role.peers.map((peer) => peerStatus(peer, now)) : [],
  };
}

/** Whether a node can serve clients that depend on news from the cluster. */
export interface Standing {
  readonly hasLeader: boolean;
  /** It was removed, or isn't a member yet. */
  readonly isOutside: boolean;
  /** It is outside, and isn't joining: its state only gets older, so it must serve no clients. */
  readonly isRemoved: boolean;
  /** See `ReplicaHooks`. */
  readonly mustStayAlone: boolean;
  readonly electionTimeoutMs: number;
  readonly heartbeatMs: number;
}

export function standingOf(
  raft: Raft,
  { clock, mustStayAlone = false }: { readonly clock: Clock; readonly mustStayAlone?: boolean },
): Standing {
  return {
    mustStayAlone,
    hasLeader: leaderOf(raft) !== NO_NODE,
    isOutside: isOutside(raft),
    isRemoved: isRemoved(raft, clock),
    electionTimeoutMs: raft.config.electionTimeoutMs,
    heartbeatMs: raft.config.heartbeatMs,
  };
}

/** `incomingBytes` is the size of an incoming snapshot, `taking` the index of a local one. */
export function snapshotProgress(
  { role }: Raft,
  incomingBytes: number | undefined,
  taking: Index | undefined,
): SnapshotProgress | undefined {
  const incoming = "incoming" in role ? role.incoming : undefined;
  if (incoming === undefined) {
    return taking === undefined ? undefined : { kind: "taking", index: taking };
  }
  const { offset, meta } = incoming;
  const share = incomingBytes === undefined ? {} : { share: Math.min(1, offset / incomingBytes) };
  return { kind: "receiving", index: meta.index, ...share };
}

const SAMPLE_ENTRIES = 100;
const SAMPLES_MAX = 100;

/** How much of the leader's log a peer lacks. */
export interface Lag {
  /** Size of the entries that it lacks and the log still has. An estimate if they are many. */
  readonly bytes: number;
  /** Age of the first of them, in ms. Time without a leader doesn't count (log-time-2). */
  readonly ms: number;
}

/** The lag of a peer that has the log up to `index`. 0 if this node doesn't lead. */
export function lagAfter({ log, role }: Raft, index: Index): Lag {
  if (role.kind !== "leader" || index >= log.lastIndex) return { bytes: 0, ms: 0 };
  const from = Math.max(index, log.startIndex);
  // The oldest entry in memory stands for the unloaded ones.
  const oldest = Math.max(from, log.unloadedTo) + 1;
  const time = oldest <= log.lastIndex ? log.at(oldest).time : log.startTime;
  return { bytes: bytesAfter(log, from), ms: Math.max(0, role.time - time) };
}

/** Adding up millions of entries would block the event loop, so a long lag is sampled. */
function bytesAfter(log: Raft["log"], from: Index): number {
  const step = Math.max(SAMPLE_ENTRIES, Math.ceil((log.lastIndex - from) / SAMPLES_MAX));
  let bytes = 0;
  for (let at = from; at < log.lastIndex; at += step) {
    const entries = Math.min(step, log.lastIndex - at);
    const counted = Math.min(SAMPLE_ENTRIES, entries);
    bytes += (log.bytesAfter(at, at + counted) * entries) / counted;
  }
  return Math.round(bytes);
}

/** Takes a binary search per run, so it is cheap for a long log. */
export function termRuns(log: Raft["log"]): readonly TermRun[] {
  const runs: TermRun[] = [];
  for (let first = log.startIndex + 1; first <= log.lastIndex; ) {
    const term = log.termAt(first);
    runs.push({ first, term });
    first = term === log.lastTerm ? log.lastIndex + 1 : endOfTerm(log, first, term);
  }
  return runs;
}

/** The first index of a later term than that of `from`. */
function endOfTerm(log: Raft["log"], from: Index, term: Term): Index {
  let inside = from;
  let beyond = log.lastIndex;
  while (beyond - inside > 1) {
    const middle = Math.floor((inside + beyond) / 2);
    if (log.termAt(middle) === term) inside = middle;
    else beyond = middle;
  }
  return beyond;
}

function peerStatus(peer: PeerStatusSource, now: number): PeerStatus {
  const { id, match, next, flow, heardAt } = peer;
  return { id, match, next, flow, heardMsAgo: Math.max(0, now - heardAt) };
}

type PeerStatusSource = Omit<PeerStatus, "heardMsAgo"> & { readonly heardAt: number };

/**
 * Whether a transfer from this node is over. Until it knows the next leader, that one may still
 * need its vote.
 */
export function hasSuccessor(raft: Raft): boolean {
  const { role } = raft;
  return role.kind === "leader" ? role.transfer === undefined : leaderOf(raft) !== NO_NODE;
}
