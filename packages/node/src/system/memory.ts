/** The memory that this process may use, and the defaults and warnings that follow. */

import { totalmem } from "node:os";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { quotaBytesFor } from "@holdfast/member";
import { cgroupMemoryBytes } from "./cgroup.ts";
import { reservedCodeBytes, softLimit } from "./soft-limit.ts";

/** V8 collects at the latest halfway to its limit, so garbage alone doesn't get this far. */
const HEAP_WARNING_SHARE = 0.75;

/** The lowest of the machine's memory, the limit of its container, and `ulimit -d`, in bytes. */
export function usableBytes(): number {
  const dataBytes = softLimit("data size");
  const limits = [
    totalmem(),
    process.constrainedMemory?.(),
    dataBytes && dataBytes - reservedCodeBytes(),
  ];
  return Math.min(cgroupMemoryBytes(), ...limits.map((bytes) => bytes || Number.POSITIVE_INFINITY));
}

/** The memory of this process. Without a free descriptor to read that, it is the peak so far. */
export function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return process.resourceUsage().maxRSS * 1024;
  }
}

/** The predicate of a sentence about this member; undefined if the quota fits the memory. */
export function quotaWarning(quotaBytes: number, memoryBytes: number): string | undefined {
  const fitting = quotaBytesFor(memoryBytes);
  if (quotaBytes <= fitting) return undefined;
  const mb = (bytes: number): string => `${Math.ceil(bytes / 1e6)} MB`;
  const quota = Number.isFinite(quotaBytes) ? `a quota of ${mb(quotaBytes)}` : "no quota";
  const isAtMax = fitting === quotaBytesFor(Number.POSITIVE_INFINITY);
  const space = isAtMax
    ? "the memory that the store can address"
    : `its ${mb(memoryBytes)} of memory`;
  const remedy = `leave the quota at its default${isAtMax ? "" : ", or add memory"}`;
  const risk = "so it may end before it refuses a write";
  return `has ${quota}, but only ${mb(fitting)} of keys and small values fit ${space}, ${risk}: ${remedy}`;
}

/**
 * The most commands between two snapshots. However small, each takes about 1 kB of the heap while
 * the log is replayed, with the garbage that V8 allows beside it.
 */
export function logCommandsFor(memoryBytes: number): number {
  return Math.ceil(memoryBytes / 16_000);
}

/** The default of `logMemoryBytes`. A start keeps entries on the heap, so its limit counts too. */
export function logMemoryBytes(): number {
  return Math.ceil(Math.min(usableBytes() / 8, oldSpaceBytes() / 8, 256 << 20));
}

/**
 * The memory in which a snapshot may record the state before it encodes it. Commands wait for the
 * encoding of whatever doesn't fit, which takes several times as long as the recording.
 */
export function aheadBytes(): number {
  return Math.max(Math.floor(measureHeap().freeBytes / 4), 64 << 20);
}

/** What the heap holds now, with its garbage, and how much it can grow within all limits. */
export function measureHeap(): { readonly usedBytes: number; readonly freeBytes: number } {
  const usedBytes = getHeapStatistics().used_heap_size;
  const freeBytes = Math.min(oldSpaceBytes() - usedBytes, usableBytes() - residentBytes());
  return { usedBytes, freeBytes };
}

/** The predicate of a sentence about this member; undefined while the heap has space. */
export function heapWarning(): string | undefined {
  const usedBytes = getHeapSpaceStatistics()
    .filter((space) => !space.space_name.startsWith("new_"))
    .reduce((sum, space) => sum + space.space_used_size, 0);
  const limitBytes = oldSpaceBytes();
  if (usedBytes < limitBytes * HEAP_WARNING_SHARE) return undefined;
  const [used, limit] = [usedBytes, limitBytes].map((bytes) => Math.round(bytes / 2 ** 20));
  const remedy = "shrink the machine's state, move data to kv, or raise --max-old-space-size";
  return `uses ${used} MiB of a heap of ${limit} MiB, and Node ends when it is full: ${remedy}`;
}

/** V8's figure includes the young generation, which matters only beside a small limit. */
export function oldSpaceBytes(): number {
  const flags = `${process.env["NODE_OPTIONS"] ?? ""} ${process.execArgv.join(" ")}`;
  const mib = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]);
  return mib > 0 ? mib * 2 ** 20 : getHeapStatistics().heap_size_limit;
}
