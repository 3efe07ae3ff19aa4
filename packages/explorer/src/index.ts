/** What the other packages of this repository use. `packages/holdfast` says what users get. */

export { cloneRaft } from "./clone.ts";
export { ClusterInvariants, type DurableState } from "./cluster-invariants.ts";
export { type CoarsePlan, searchCoarsely } from "./coarse/search.ts";
export { type Disk, EMPTY_DISK, entryAt } from "./disk.ts";
export { type ExploreOptions, explore, type Finding, type Report } from "./explore.ts";
export type { Invariant, Violation } from "./invariants.ts";
export { type Replay, type ReplayOptions, replay } from "./replay.ts";
export { type Scope, SMALLEST } from "./scope.ts";
export { CORE, type Core, Server, startRaft } from "./server.ts";
