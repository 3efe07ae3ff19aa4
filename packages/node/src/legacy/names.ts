/** The names that `holdfast` had in release fc882c7. */

export type {
  /** @deprecated Import it from `@holdfast/raft`. */
  RaftEvent,
} from "@holdfast/raft";
export {
  /** @deprecated Import it from `holdfast/replica`. */
  type Applied,
  /** @deprecated Use `CallOptions` of `holdfast/replica`. */
  type CallOptions as ProposeOptions,
  /** @deprecated Import it from `holdfast/replica`. */
  NotCommittedError,
  /** @deprecated Import it from `holdfast/replica`. */
  type NotCommittedReason,
  /** @deprecated Import it from `holdfast/replica`. */
  OutcomeUnknownError,
  /** @deprecated Import it from `holdfast/replica`. */
  type Position,
} from "@holdfast/replica";
export {
  /** @deprecated */
  type DirectoryDisk,
  /** @deprecated */
  openDirectoryDisk,
} from "../disk/disk.ts";
export type {
  /** @deprecated */
  LaneLimits,
} from "../network/limits.ts";
export type {
  /** @deprecated */
  TcpNetwork,
} from "../network/network.ts";
export type {
  /** @deprecated Import it from `holdfast/replica`. */
  LaneStats,
} from "../network/outgoing.ts";
export type {
  /** @deprecated Import it from `holdfast/replica`. */
  PeerStats,
} from "../network/peer.ts";
export type {
  /** @deprecated Import it from `holdfast/replica`. */
  TraceStats,
} from "../observing/trace-file.ts";
export {
  /** @deprecated */
  systemClock,
} from "../system/clock.ts";
export {
  type BoundMachine,
  bindMachine,
  type Codec,
  CommandEncodingError,
  defineMachine,
  type TypedMachine,
} from "./define-machine.ts";
export {
  type NetworkEvent,
  type NetworkReport,
  openTcpNetwork,
  type TcpNetworkOptions,
  type TurnedAway,
} from "./network.ts";
export { type HoldfastNode, type NodeOptions, openNode } from "./open-node.ts";
