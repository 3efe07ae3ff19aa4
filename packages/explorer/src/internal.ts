/** Parts of the explorer for the simulator and the core's tests. They may change in any release. */

export { cloneRaft } from "./clone.ts";
export { ClusterInvariants, type DurableState } from "./cluster-invariants.ts";
export { type CoarsePlan, searchCoarsely } from "./coarse/search.ts";
export { type Disk, EMPTY_DISK, entryAt } from "./disk.ts";
export { CORE, type Core, Server, startRaft } from "./server.ts";
