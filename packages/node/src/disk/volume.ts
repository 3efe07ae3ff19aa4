/** Measures the file system that has a member's directory. */

import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, type StatsFs, statfsSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";

/** The files whose space a member frees by itself. That excludes those it has set aside. */
const OWN_FILE = /^(wal|snapshot|pack)-.*\.(log|snap|pack|tmp)$/;
/** The copy that a member keeps until a majority has confirmed the leader's snapshot. */
const OWN_COPY = /^unfinished$|-unchecked$/;
/** The unit of `blocks` in the result of `stat`. */
const BLOCK_BYTES = 512;
/** The `type` of FUSE in Linux, which includes the shared folders of Docker Desktop. */
const FUSE = 0x65735546;
/** In these two, many datasets or subvolumes draw on the free space of one pool. */
const ZFS = 0x2fc12fc1;
const BTRFS = 0x9123683e;
/** Writes between two measurements of one pool may change its free space by this much. */
const DRIFT_BYTES = 8 << 20;
const DRIFT_SHARE = 0.02;

type Counts = Pick<StatsFs, "type" | "bsize" | "blocks" | "bavail"> & { readonly frsize?: number };

/** By path, the units that `df` was asked for. */
const unitsOfDf = new Map<string, number>();

/** The space that this process may still fill; Infinity if the file system doesn't say. */
export function freeBytesAt(path: string, statfs: (path: string) => Counts = statfsSync): number {
  return bytesAt(path, "bavail", statfs);
}

/**
 * The size of the volume; Infinity if the file system doesn't say. `dir` need not exist yet.
 *
 * ZFS reports a dataset's files plus the free space of its pool, which falls as other datasets
 * grow. That must not lower the quota of a whole cluster, so a dataset counts as a huge volume.
 */
export function volumeBytesOf(dir: string): number {
  return bytesAt(existingPartOf(dir), "blocks", statfsSync);
}

/**
 * Whether two devices share their free space. `statfs` doesn't name the pool of a dataset or a
 * subvolume, so the sign is that both have the same free space, and in Btrfs the same size.
 */
export function isSamePool(one: Counts, other: Counts): boolean {
  const isPooled = one.type === ZFS || (one.type === BTRFS && one.blocks === other.blocks);
  const [bytes, otherBytes] = [one.bavail * one.bsize, other.bavail * other.bsize];
  const isAsFree = Math.abs(bytes - otherBytes) <= DRIFT_BYTES + DRIFT_SHARE * bytes;
  return isPooled && one.type === other.type && isAsFree;
}

/**
 * The space that a member in this directory has in all: what is free, and what its log and its
 * snapshots take already. The directory need not exist yet.
 */
export function availableBytesIn(dir: string): number {
  const ownBytes = bytesIn(dir, OWN_FILE) + bytesIn(join(dir, "differing"), OWN_COPY);
  return freeBytesAt(existingPartOf(dir)) + ownBytes;
}

function existingPartOf(dir: string): string {
  let path = resolve(dir);
  while (!existsSync(path) && path !== dirname(path)) path = dirname(path);
  return path;
}

function bytesAt(
  path: string,
  count: "blocks" | "bavail",
  statfs: (path: string) => Counts,
): number {
  try {
    const counts = statfs(path);
    if (count === "blocks" && counts.type === ZFS) return Number.MAX_SAFE_INTEGER;
    // File systems without a size, such as ramfs and some of FUSE, report zeros.
    const unit = counts.blocks > 0 ? unitBytes(path, counts) : 0;
    return unit > 0 ? counts[count] * unit : Number.POSITIVE_INFINITY;
  } catch {
    // A directory that can't be used gets its own error elsewhere.
    return Number.POSITIVE_INFINITY;
  }
}

/**
 * `statfs` counts blocks of `frsize` bytes, but older versions of Node report only `bsize`, the
 * best size of a transfer. With FUSE that can be 256 times as much, so `df` is asked once there.
 */
function unitBytes(path: string, { type, bsize, frsize, blocks }: Counts): number {
  if (frsize || type !== FUSE) return frsize || bsize;
  let bytes = unitsOfDf.get(path);
  if (bytes === undefined) {
    const { stdout } = spawnSync("df", ["-Pk", path], { encoding: "utf8", timeout: 1000 });
    const totalKib = Number(/ (\d+) +\d+ +\d+ +\d+%/.exec(stdout)?.[1]);
    bytes = Math.round((totalKib * 1024) / blocks) || bsize;
    unitsOfDf.set(path, bytes);
  }
  return bytes;
}

function bytesIn(dir: string, names: RegExp): number {
  let bytes = 0;
  try {
    for (const name of readdirSync(dir).filter((one) => names.test(one))) {
      const file = statSync(join(dir, name), { throwIfNoEntry: false });
      // The unused end of a segment may be a hole, which the free space still includes.
      if (file !== undefined) bytes += Math.min(file.size, file.blocks * BLOCK_BYTES);
    }
  } catch {
    // The directory is new, or gets its own error when it is opened.
  }
  return bytes;
}
