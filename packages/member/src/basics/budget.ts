/**
 * Divides a host's memory and disk space among the things that a member keeps. All defaults that
 * depend on both are derived here, so that they add up.
 *
 * A member needs the most disk space when it returns after a long absence. It then has its own
 * snapshot, a copy of its old data and the leader's snapshot. With history and garbage, these take
 * five to six times the data. The log takes three intervals and three segments, or more under load.
 *
 * The lowest quota binds the whole cluster, so the quota follows only what an operator has chosen:
 * the size of the volume and of the memory. Free space sizes only this member's own log (space-9).
 */

import type { MemberSettings } from "./settings.ts";

/** For Node, garbage that isn't collected yet, and the application. */
const RESERVED_BYTES = 256e6;
/** Data takes up to twice its size with history and log, and a snapshot that arrives doubles it. */
const QUOTA_SHARE = 1 / 4;
const QUOTA_BYTES_MIN = 16e6;
/** The store can address 8 GiB of large values, history included. */
const QUOTA_BYTES_MAX = 6e9;
const CACHE_SHARE = 1 / 8;
const CACHE_BYTES_MIN = 16e6;
/** With the log, the heap and the values since its last checkpoint, a member has about 450 MB. */
const CACHE_BYTES_MAX = 192e6;

const VOLUME_SHARE = 1 / 10;
/** On a large volume, the log and the history have reached their fixed limits. */
const LARGE_VOLUME_SHARE = 1 / 5;
const LARGE_VOLUME_RESERVED_BYTES = 1.7e9;
const DISK_QUOTA_BYTES_MIN = 100e3;
/** Backups, transfers and the scrubber take longer with each gigabyte. */
const DISK_QUOTA_BYTES_MAX = 8e9;
/** Of the available space, and of the memory, where a leader may have two intervals of the log. */
const INTERVAL_SHARE = 1 / 32;
const INTERVAL_BYTES_MAX = 64 << 20;
const SEGMENT_SHARE = 1 / 64;
const SEGMENT_BYTES_MIN = 64 << 10;
const SEGMENT_BYTES_MAX = 8 << 20;
/** The share of the available space for a store without packs, of which there are three copies. */
const UNPACKED_SHARE = 1 / 6;
/** The share of the available space that stays free. It must cover the log's growth. */
const LEFT_FREE_SHARE = 1 / 8;
const LEFT_FREE_BYTES_MAX = 16 << 20;

const HISTORY_SHARE = 1 / 4;
const HISTORY_BYTES_MIN = 6e6;
const HISTORY_BYTES_MAX = 256e6;
/** The store measures its history in steps of 1 MiB, and a compaction leaves half of the limit. */
const SHORT_HISTORY_BYTES = 2 << 20;

export interface Resources {
  /** What the process may use. */
  readonly memoryBytes: number;
  /** Measures the size of the volume. Infinity if that is unknown. */
  readonly volumeBytes: () => number;
  /** The free space at the start, plus the member's own files. Default: the whole volume. */
  readonly availableBytes?: number;
}

export interface Budget {
  readonly quotaBytes: number;
  /** The part of `quotaBytes` that may be keys, and values that stay in memory. */
  readonly memoryQuotaBytes: number;
  /** The same as far as the memory goes, whatever quota the user has set. */
  readonly fittingBytes: number;
  readonly cacheBytes: number;
  readonly snapshotEveryBytes: number;
  readonly segmentBytes: number;
  /** Puts and backups leave up to this much disk space to commands and other programs. */
  readonly leftFreeBytes: number;
  /** The largest store whose snapshots fit the available space without packs. */
  readonly unpackedBytesMax: number;
  /** The quota that a start would get now. */
  readonly measureQuota: () => number;
}

/** A quota that the user sets replaces both default quotas. */
export function budgetFor(resources: Resources, given: MemberSettings = {}): Budget {
  const { memoryBytes } = resources;
  const volumeBytes = resources.volumeBytes();
  const { availableBytes = volumeBytes } = resources;
  const fittingBytes = quotaBytesFor(memoryBytes);
  const cacheShare = rounded((memoryBytes - RESERVED_BYTES) * CACHE_SHARE);
  const { cacheBytes = within(cacheShare, CACHE_BYTES_MIN, CACHE_BYTES_MAX) } = given;
  const quotaOn = (bytes: number): number => {
    const isInMemory = cacheBytes > fittingBytes || !Number.isFinite(bytes);
    const large = (bytes - LARGE_VOLUME_RESERVED_BYTES) * LARGE_VOLUME_SHARE;
    const share = rounded(Math.max(bytes * VOLUME_SHARE, large));
    return within(share, DISK_QUOTA_BYTES_MIN, isInMemory ? fittingBytes : DISK_QUOTA_BYTES_MAX);
  };
  const interval = Math.ceil(Math.min(memoryBytes, availableBytes) * INTERVAL_SHARE);
  // With a power of two, the next start most likely has the same size, and can use the spare.
  const segment = 2 ** Math.round(Math.log2(availableBytes * SEGMENT_SHARE));
  return {
    quotaBytes: given.quotaBytes ?? quotaOn(volumeBytes),
    memoryQuotaBytes: given.quotaBytes ?? fittingBytes,
    fittingBytes,
    cacheBytes,
    snapshotEveryBytes: within(interval, 2 * SEGMENT_BYTES_MIN, INTERVAL_BYTES_MAX),
    segmentBytes: within(segment, SEGMENT_BYTES_MIN, SEGMENT_BYTES_MAX),
    leftFreeBytes: Math.min(availableBytes * LEFT_FREE_SHARE, LEFT_FREE_BYTES_MAX),
    unpackedBytesMax: Math.max(availableBytes * UNPACKED_SHARE, 2 * SEGMENT_BYTES_MIN),
    measureQuota: () => given.quotaBytes ?? quotaOn(resources.volumeBytes()),
  };
}

/** The default quota for what stays in memory. */
export function quotaBytesFor(memoryBytes: number): number {
  const bytes = rounded((memoryBytes - RESERVED_BYTES) * QUOTA_SHARE);
  return within(bytes, QUOTA_BYTES_MIN, QUOTA_BYTES_MAX);
}

/** The most history that a member keeps in memory by default, also for a watch that lags. */
export function historyBytesWithin(quotaBytes: number): number {
  return within(quotaBytes * HISTORY_SHARE, HISTORY_BYTES_MIN, HISTORY_BYTES_MAX);
}

/**
 * The default limit of the history: as much as there is data. Each snapshot has the history too, so
 * the quota of a small volume lowers the usual minimum.
 */
export function historyBytesFor(dataBytes: number, quotaBytes: number): number {
  const bytes = within(dataBytes, HISTORY_BYTES_MIN, historyBytesWithin(quotaBytes));
  return within(quotaBytes / 2, SHORT_HISTORY_BYTES, bytes);
}

function within(bytes: number, min: number, max: number): number {
  return Math.min(Math.max(bytes, min), max);
}

/** Rounds down to whole megabytes, or to tenths for a small figure. */
function rounded(bytes: number): number {
  const step = bytes < 10e6 ? 100e3 : 1e6;
  return Math.floor(bytes / step) * step;
}
