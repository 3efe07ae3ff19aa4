/** The status of a running node: plain data. */

import type { BackupStatus, Condition, Versions } from "@holdfast/member";
import type { NodeId } from "@holdfast/raft";
import type { ReplicaStatus } from "@holdfast/replica";
import type { PeerStats } from "../network/peer.ts";
import type { UnreachablePeer } from "./node-log.ts";
import type { TraceStats } from "./trace-file.ts";

/** What `status()` of a member returns. */
export interface NodeStatus extends ReplicaStatus {
  /** All that is wrong with this member, each with a code and a remedy. Absent if nothing is. */
  readonly conditions?: readonly Readonly<Condition>[];
  /** Address that the node listens on, with the actual port. */
  readonly address: string;
  readonly dir: string;
  /** Time since the node was opened. */
  readonly upMs: number;
  /** Connection and traffic counters, one entry per peer. */
  readonly traffic: readonly PeerStats[];
  /** The peers that this node can't connect to. */
  readonly unreachable: readonly UnreachablePeer[];
  /** Peers that asked for votes with an older log than that of this node, since the last leader. */
  readonly outdated: readonly NodeId[];
  /**
   * What is wrong with the application's machine, such as a state that differs from that of other
   * members, or a quota or heap that is nearly full. Absent if nothing is. Unless `trouble` says so
   * too, the member can go on serving.
   */
  readonly machineProblems?: readonly string[];
  /** The version of the machine that runs, and those of the members. Absent without a machine. */
  readonly versions?: Versions;
  /** Present only with the option `backup`. */
  readonly backup?: BackupStatus;
  /** See the option `priority`. A bare node has none. */
  readonly priority?: number;
  /** Why this member leads although another has a higher priority. Worded like `trouble`. */
  readonly handOver?: string;
  /** The members for which a new release, version or command waits. Worded like `trouble`. */
  readonly rollout?: string;
  /** Present only with the option `trace`. */
  readonly trace?: TraceStats;
}
