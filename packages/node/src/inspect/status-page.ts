/** The response of `GET /status`, for people, scripts and the live page. */

import type { Condition, MemberInfo, Versions } from "@holdfast/member";

export interface StatusPage {
  readonly id: number;
  readonly clusterId: number;
  /** Where it listens for peers. */
  readonly peerAddress: string;
  readonly members: readonly MemberInfo[];
  readonly machine?: MachineStatus;
  /** Absent without a machine. */
  readonly versions?: Versions;
  readonly state: "running" | "failed" | "closed";
  /** Why this node isn't ready to serve requests. Absent if it is. */
  readonly trouble?: string;
  /** Why the last snapshot couldn't be saved. The log grows until one succeeds. */
  readonly snapshotFailure?: string;
  /** What is wrong with the node and why, in sentences. Empty if all is well. */
  readonly explanation: readonly string[];
  /** The same with codes and remedies. Absent if all is well. */
  readonly conditions?: readonly Condition[];
  readonly role: "leader" | "follower" | "candidate" | "pre-candidate";
  /** Absent on a member of `openNode`. */
  readonly priority?: number;
  /** Why it leads although another member has a higher priority, as a sentence. */
  readonly handOver?: string;
  /** The members for which a new release, version or command waits, as a sentence. */
  readonly rollout?: string;
  readonly term: number;
  /** Id of the leader, or 0 if this node doesn't know one. */
  readonly leader: number;
  /** How many more voters may fail. Absent without a leader. */
  readonly spareVoters?: number;
  /** Time since this process opened the node. */
  readonly upMs: number;
  readonly commit: number;
  readonly applied: number;
  readonly log: LogPage;
  /** The newest snapshot, or null. */
  readonly snapshot: { readonly index: number; readonly bytes: number } | null;
  /** The directory has had packs. */
  readonly usesPacks?: boolean;
  /** A snapshot that is being written, or received from the leader. */
  readonly snapshotProgress?: SnapshotProgress;
  readonly store: StoreCounts;
  /** The other members. */
  readonly peers: readonly PeerPage[];
  /** The latest complete seconds in which this node led, at most 5. */
  readonly commits: readonly CommitSecond[];
}

/** The application's state machine on one member. */
export interface MachineStatus {
  /** The version that the code of this member declares; 0 without a machine. */
  readonly version: number;
  /** The version that runs. It is lower until all members have the new code. */
  readonly running: number;
  readonly problems: readonly string[];
}

export interface StoreCounts {
  readonly revision: number;
  /** Reads at a lower revision are refused. -1 before the first compaction. */
  readonly compactedRevision: number;
  readonly keys: number;
  /** Keys and values written since the last compaction, the current ones included. */
  readonly historyBytes: number;
  readonly leases: number;
  /** Watches through this server. */
  readonly watchers: number;
}

/** If the log is empty, `first` is larger than `last`. */
export interface LogPage {
  readonly first: number;
  readonly last: number;
  /** The entries up to here are on this node's disk. */
  readonly durable: number;
  readonly bytes: number;
  /** Runs of entries of the same term, oldest first. */
  readonly runs: readonly TermRun[];
}

export interface TermRun {
  /** Index of its first entry. */
  readonly first: number;
  readonly term: number;
  /** Id of the node that led this term, or 0 if unknown. */
  readonly leader: number;
}

export interface SnapshotProgress {
  readonly kind: "taking" | "receiving";
  readonly index: number;
  /** From 0 to 1. */
  readonly share: number;
}

export interface PeerPage {
  readonly id: number;
  /** Null if the peer doesn't answer. */
  readonly roundTripMs: number | null;
  /** The peer's log matches the leader's up to here. Only on the leader, like the rest. */
  readonly match?: number;
  readonly next?: number;
  readonly flow?: "probe" | "stream" | "snapshot";
  /** Time since the peer was last heard. */
  readonly heardMsAgo?: number;
}

export interface CommitSecond {
  /** Unix time in seconds. */
  readonly second: number;
  /** Entries committed in it. */
  readonly count: number;
  /**
   * Times from append to commit: upper bound in ms and count of each bucket in use. Each bound is a
   * quarter above the one before.
   */
  readonly timesMs: readonly (readonly [number, number])[];
}
