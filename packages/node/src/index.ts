/** Public API of the `holdfast` package. */

export * from "@holdfast/cluster";
export { CallError } from "./client-call.ts";
export { type Client, type ClientStatus, type ConnectOptions, connect } from "./connect.ts";
export { NodeConfigError } from "./errors.ts";
export type { ClusterEvent, NodeEvent } from "./event-log.ts";
export { DirectoryInUseError } from "./lock.ts";
export {
  type ClusterMembers,
  type MemberChange,
  type MemberInfo,
  type MemberPart,
  MembersError,
} from "./members.ts";
export { AddressError, AddressInUseError, TlsError } from "./network-errors.ts";
export type { Logger, UnreachablePeer } from "./node-log.ts";
export type { LimitOptions, SnapshotPolicyOptions, TimingOptions } from "./node-options.ts";
export type { NodeStatus } from "./node-status.ts";
export { type Member, type OpenOptions, open, type Peeks } from "./open.ts";
export { type EnvOptions, fromEnv } from "./settings/from-env.ts";
export type { TlsOptions } from "./tls-credentials.ts";
