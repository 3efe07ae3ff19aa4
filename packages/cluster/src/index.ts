/** Public API of @holdfast/cluster. */

export { CommandFailed, NotDone, Refused, Unknown } from "./errors.ts";
export type {
  CallOptions,
  CloseOptions,
  Cluster,
  ClusterStatus,
  MachineCalls,
  Streams,
} from "./handle/cluster.ts";
export type { Kv } from "./handle/kv.ts";
export type {
  Keys,
  KvCallOptions,
  KvChange,
  KvCondition,
  KvItem,
  KvOperation,
  KvOutcome,
  KvPutOptions,
  KvTransaction,
  Text,
} from "./handle/kv-types.ts";
export type { NameHolder } from "./handle/recipes.ts";
export type { DismissOptions, RetryOptions, Schedules } from "./handle/schedules.ts";
export {
  type At,
  type Calls,
  type Input,
  type Machine,
  machine,
  type NoCalls,
  type Output,
  type TimerOptions,
  type UpgradeAt,
} from "./machine/machine.ts";
export { nextVersion } from "./machine/next-version.ts";
export { type NamedInput, type SimulatedMachine, simulated } from "./machine/simulated.ts";
export type { MapChange } from "./maps/map-changes.ts";
export type { SharedMap } from "./maps/shared-map.ts";
export { type Lease, LeaseEnded, type LeaseOptions } from "./recipes/lease.ts";
export type { LeadOptions, LockOptions, OnceOptions } from "./recipes/lease-options.ts";
export type { PastRun } from "./schedules/history.ts";
export type { ScheduledRun, ScheduleOptions } from "./schedules/schedule-options.ts";
export type { ScheduleStatus } from "./schedules/status.ts";
export type { ScheduleTimes } from "./schedules/timetable.ts";
export { decodeChunks, encodeChunks } from "./values/value-codec.ts";
export { ValueBytesError, type ValueBytesErrorCode, ValueError } from "./values/value-errors.ts";
