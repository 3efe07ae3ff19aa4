/** The names that release fc882c7 exported here. Those without a successor are internal parts. */

import type { Failure } from "../outcome.ts";
import type { Plan } from "../plan/plan.ts";

export {
  /** @deprecated Import it from `@holdfast/explorer`. */
  type Finding,
  /** @deprecated Import it from `@holdfast/explorer`. */
  type Invariant,
  /** @deprecated Import it from `@holdfast/explorer`. */
  type Replay,
  /** @deprecated Import it from `@holdfast/explorer`. */
  type Report,
  /** @deprecated Import it from `@holdfast/explorer`. */
  type Scope,
  /** @deprecated Import it from `@holdfast/explorer`. */
  SMALLEST,
  /** @deprecated Import it from `@holdfast/explorer`. */
  type Violation,
} from "@holdfast/explorer";
export {
  /** @deprecated */
  ClusterInvariants,
  /** @deprecated */
  type DurableState,
} from "@holdfast/explorer/internal";
export {
  /** @deprecated Import it from `@holdfast/virtual`. */
  type AfterFailedSync,
  /** @deprecated Import it from `@holdfast/virtual`. */
  allLinks,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Caller,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Carrying,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Corruption,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type CrashOptions,
  /** @deprecated Import it from `@holdfast/virtual`. */
  checkPump,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Damage,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type DamageDone,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type DamageKind,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type DamageOptions,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type DiskArea,
  /** @deprecated Import it from `@holdfast/virtual`. */
  DiskFaults,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type DiskHooks,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type DiskOperation,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type DiskPlace,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type DiskWatcher,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Drop,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type EffectHook,
  /** @deprecated Import it from `@holdfast/virtual`. */
  FAIR,
  /** @deprecated Import it from `@holdfast/virtual`. */
  hostPump,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Keep,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Lift,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Link,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Loss,
  /** @deprecated Import it from `@holdfast/virtual`. */
  linksOf,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type NetworkFigures,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type NetworkObserver,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type NetworkOptions,
  /** @deprecated Import it from `@holdfast/virtual`. */
  NodeClock,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type NodeClockOptions,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type OperationHook,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type PacketFilter,
  /** @deprecated Import it from `@holdfast/virtual`. */
  Process,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Pump,
  /** @deprecated Import it from `@holdfast/virtual`. */
  PumpError,
  /** @deprecated Import it from `@holdfast/virtual`. */
  Random,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Resolve,
  /** @deprecated Import it from `@holdfast/virtual`. */
  Scheduler,
  /** @deprecated Import it from `@holdfast/virtual`. */
  SchedulerError,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type SchedulerErrorCode,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type SchedulerOptions,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Shape,
  /** @deprecated Import it from `@holdfast/virtual`. */
  SimDisk,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type SimDiskOptions,
  /** @deprecated Import it from `@holdfast/virtual`. */
  SimNetwork,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type SleepingClock,
  /** @deprecated Import it from `@holdfast/virtual`. */
  TraceHash,
  /** @deprecated Import it from `@holdfast/virtual`. */
  VirtualClock,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Weather,
  /** @deprecated Import it from `@holdfast/virtual`. */
  type Who,
} from "@holdfast/virtual";
export {
  /** @deprecated */
  type ClockSkew as ClockHabits,
  /** @deprecated */
  isPumpYielding as isPumpAway,
  /** @deprecated */
  SECTOR_BYTES,
  /** @deprecated */
  TimedEvent,
} from "@holdfast/virtual/internal";
export type {
  /** @deprecated */
  Ending,
} from "../faults/crash.ts";
export type {
  /** @deprecated */
  MessageKind,
  /** @deprecated */
  Moment,
} from "../faults/crash-trigger.ts";
export type {
  /** @deprecated */
  DiskFault,
} from "../faults/disk.ts";
export {
  /** @deprecated */
  describeFault,
  /** @deprecated */
  destroyedNodes as spentNodes,
  /** @deprecated */
  type Fault,
  /** @deprecated Use `FaultKind`. */
  type FaultKind as DrawnKind,
} from "../faults/faults.ts";
export type {
  /** @deprecated */
  NetworkFault,
} from "../faults/network.ts";
export type {
  /** @deprecated */
  ProcessFault,
} from "../faults/process.ts";
export type {
  /** @deprecated */
  Outcome,
} from "../outcome.ts";
export {
  /** @deprecated */
  describePlan,
} from "../plan/describe.ts";
export {
  /** @deprecated */
  Dice,
} from "../plan/dice.ts";
export {
  /** @deprecated */
  drawPlan,
} from "../plan/draw.ts";
export {
  /** @deprecated */
  knobsOf,
} from "../plan/draw-knobs.ts";
export {
  /** @deprecated */
  PLAN_VERSION,
} from "../plan/plan.ts";
export {
  /** @deprecated */
  checkPlan,
} from "../plan/plan-json.ts";
export type {
  /** @deprecated */
  Profile,
} from "../plan/profile.ts";
export {
  /** @deprecated */
  RECIPES,
  /** @deprecated */
  type Recipe,
} from "../plan/recipes.ts";
export type {
  /** @deprecated */
  DiskTiming as DiskHabits,
  /** @deprecated */
  Healing,
  /** @deprecated */
  LastingFault as Fate,
} from "../plan/settings.ts";
export {
  /** @deprecated */
  type RunOptions,
  /** @deprecated */
  runPlan,
} from "../run.ts";
export type {
  /** @deprecated */
  Runner,
} from "../shrink/candidates.ts";
export {
  /** @deprecated */
  type ShrinkOptions,
  /** @deprecated */
  type ShrinkProgress,
  /** @deprecated */
  type Shrunk,
  /** @deprecated */
  shrink,
} from "../shrink/shrink.ts";
export {
  /** @deprecated */
  DurableLog,
  /** @deprecated */
  type DurableLogOptions,
  /** @deprecated */
  type KeepEntry,
  /** @deprecated */
  Readings,
} from "./durable-log.ts";
export type {
  /** @deprecated */
  Answers,
  /** @deprecated */
  Attempt,
} from "./load/answers.ts";
export type {
  /** @deprecated */
  Broken,
  /** @deprecated */
  OnBroken,
} from "./load/broken.ts";
export {
  /** @deprecated */
  checkConvergence,
  /** @deprecated */
  type Standing,
} from "./load/check-convergence.ts";
export {
  /** @deprecated */
  checkExactlyOnce,
} from "./load/check-exactly-once.ts";
export type {
  /** @deprecated */
  HistoryBudget,
} from "./load/check-history.ts";
export type {
  /** @deprecated */
  Chosen,
} from "./load/check-log.ts";
export {
  /** @deprecated */
  type Command,
  /** @deprecated */
  decodeCommand,
  /** @deprecated */
  encodeCommand,
  /** @deprecated */
  type Op,
} from "./load/command.ts";
export type {
  /** @deprecated */
  Answer,
  /** @deprecated */
  Door,
} from "./load/door.ts";
export {
  /** @deprecated */
  HashLedger,
} from "./load/hash-ledger.ts";
export type {
  /** @deprecated */
  Load,
} from "./load/load.ts";
export {
  /** @deprecated */
  type ListSeen,
  /** @deprecated */
  LoadMachine,
  /** @deprecated */
  type LoadResult,
} from "./load/machine.ts";
export type {
  /** @deprecated */
  Progress,
  /** @deprecated */
  ProgressBounds,
} from "./load/progress.ts";
export type {
  /** @deprecated */
  ClientEvents,
} from "./load/recorder.ts";
export {
  /** @deprecated */
  createWorkload,
  /** @deprecated */
  type End,
  /** @deprecated */
  type Workload,
  /** @deprecated */
  type WorkloadOptions,
} from "./load/workload.ts";
export {
  /** @deprecated Use `@holdfast/explorer`. */
  type ExploreOptions,
  /** @deprecated Use `@holdfast/explorer`. */
  explore,
  /** @deprecated Use `@holdfast/explorer`. */
  type Plant,
  /** @deprecated Use `@holdfast/explorer`. */
  type ReplayOptions,
  /** @deprecated Use `@holdfast/explorer`. */
  replay,
  /** @deprecated Use `@holdfast/explorer`. */
  SOUND,
} from "./plant.ts";

/** @deprecated Use the fields of `SimulationFailedError`. */
export interface SimulationFailure {
  readonly failure: Failure;
  readonly seed: string;
  readonly plan: Plan;
  readonly text: string;
  readonly cause: unknown;
}
