/** The entry `holdfast/raft`: the protocol alone, without a disk, a network or a clock. */

export {
  type ChunkRequest,
  ConfigError,
  type ConfigOptions,
  type ConfirmedRead,
  type Effects,
  type Entry,
  type HardState,
  type Index,
  InvariantError,
  type Members,
  type Message,
  NO_NODE,
  type NodeId,
  narrate,
  narrateMessage,
  type RaftConfig,
  type RaftEvent,
  type Refusal,
  type SnapshotChunk,
  type SnapshotMeta,
  type StepResult,
  type Term,
  type Write,
} from "@holdfast/raft";
export {
  createRaft,
  deadlineOf,
  leaderOf,
  makeConfig,
  membersOf,
  NOTHING_RESTORED,
  step,
  takeEffects,
} from "./checked-raft.ts";
export type { Input, Raft, Restored } from "./raft-types.ts";
