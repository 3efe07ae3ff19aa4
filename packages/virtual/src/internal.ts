/**
 * Parts of this package for the other packages of the repository. They may change in any release.
 */

export { isInArea } from "./disk/damage.ts";
export { type Inode, SECTOR_BYTES } from "./disk/inode.ts";
export { readable } from "./disk/readable.ts";
export { headerOf, newestRun, recordsIn, type SegmentFile, SegmentNames } from "./disk/segments.ts";
export { LANES } from "./network/link.ts";
export { TimedEvent } from "./time/event-queue.ts";
export { isPumpYielding, PUMPS } from "./time/host-pump.ts";
export type { ClockSkew } from "./time/node-clock.ts";
