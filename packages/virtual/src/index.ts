/** What the other packages of this repository use. `packages/holdfast` says what users get. */

export type { Lift } from "./active-faults.ts";
export {
  type Damage,
  type DamageDone,
  type DamageOptions,
  type DiskArea,
  type DiskPlace,
  isInArea,
} from "./disk/damage.ts";
export { type CrashOptions, SimDisk, type SimDiskOptions } from "./disk/disk.ts";
export { DiskFaults } from "./disk/faults.ts";
export { type AfterFailedSync, type Inode, type Keep, SECTOR_BYTES } from "./disk/inode.ts";
export type {
  DiskHooks,
  DiskOperation,
  DiskWatcher,
  EffectHook,
  OperationHook,
} from "./disk/operation.ts";
export { readable } from "./disk/readable.ts";
export { headerOf, newestRun, recordsIn, type SegmentFile, SegmentNames } from "./disk/segments.ts";
export type { DamageKind } from "./network/damage.ts";
export { type Corruption, type Drop, LANES, type Link } from "./network/link.ts";
export { SimNetwork } from "./network/network.ts";
export type { Loss, NetworkFigures, NetworkObserver } from "./network/observer.ts";
export type { Carrying, NetworkOptions, PacketFilter } from "./network/options.ts";
export { allLinks, linksOf, type Resolve, type Shape, type Who } from "./network/shapes.ts";
export { FAIR, type Weather } from "./network/weather.ts";
export { Random, type RandomStream } from "./random.ts";
export { TimedEvent } from "./time/event-queue.ts";
export { checkPump, hostPump, isPumpYielding, PUMPS, PumpError } from "./time/host-pump.ts";
export { type ClockSkew, NodeClock, type NodeClockOptions } from "./time/node-clock.ts";
export { type Caller, Process } from "./time/process.ts";
export {
  type Pump,
  Scheduler,
  SchedulerError,
  type SchedulerErrorCode,
  type SchedulerOptions,
} from "./time/scheduler.ts";
export { TraceHash } from "./time/trace-hash.ts";
export { type SleepingClock, VirtualClock } from "./time/virtual-clock.ts";
