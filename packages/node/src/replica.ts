/**
 * `holdfast/replica`: nodes whose commands, results and snapshots are bytes. `open` builds on them.
 */

export { decodeChunks, encodeChunks } from "@holdfast/cluster";
export { CallError } from "@holdfast/cluster/internal";
export {
  type MemberChange,
  type MemberInfo,
  type MemberPart,
  MembersError,
} from "@holdfast/member/internal";
export {
  type Applied,
  type CallOptions,
  type CombinedMachine,
  combineMachines,
  type Machine,
  type Moment,
  NotCommittedError,
  type NotCommittedReason,
  OutcomeUnknownError,
  type OutcomeUnknownReason,
  type PeerStatus,
  type Position,
  type ReplicaState,
  type ReplicaStatus,
  type ResultCodec,
  ResultLostError,
  type SnapshotProgress,
  type TermRun,
  type VersionedMachine,
} from "@holdfast/replica";
export type { Logger } from "./basics/logger.ts";
export { AddressError, AddressInUseError, TlsError } from "./basics/network-errors.ts";
export { DirectoryInUseError } from "./disk/directory-lock.ts";
export { NodeConfigError } from "./errors.ts";
export type { HoldfastNode } from "./member/holdfast-node.ts";
export type { ClusterMembers } from "./member/members.ts";
export { openNode } from "./member/open-node.ts";
export type { LaneStats } from "./network/outgoing.ts";
export type { PeerStats } from "./network/peer.ts";
export type { NetworkEvent, NetworkReport, RejectReason } from "./network/report.ts";
export type { NodeEvent } from "./observing/event-log.ts";
export { type Explained, explain } from "./observing/explain.ts";
export type { UnreachablePeer } from "./observing/node-log.ts";
export type { NodeStatus } from "./observing/node-status.ts";
export type { TraceStats } from "./observing/trace-file.ts";
export type {
  LimitOptions,
  NodeOptions,
  SnapshotPolicyOptions,
  TimingOptions,
} from "./settings/node-options.ts";
export type { TlsOptions } from "./tls/credentials.ts";
export type { TlsRules } from "./tls/rules.ts";
