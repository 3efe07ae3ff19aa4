/**
 * What makes a simulated member like a real one: a disk that takes time, a loss of power in the
 * middle of its work, the default options, and the rare paths of its replica.
 */

import { Dice, drawMaybe } from "@holdfast/sim";
import { Random, type Scheduler, type SimDisk } from "@holdfast/virtual";

export interface Realism {
  /** A sync takes from this long to twice as long. */
  readonly syncMs: number;
  /** The time for each other operation except a write. */
  readonly otherMs: number;
  /** The odds of `maybe` points, out of 1,000. */
  readonly maybe: Readonly<Record<string, number>>;
  /** Without it, each option that the plan doesn't name has the product's default. */
  readonly smallSegmentBytes?: number;
}

/**
 * These paths lose packets, take time, or add entries and snapshots. They act like a fault, so no
 * progress can be demanded while they are taken.
 */
const DISTURBING: ReadonlySet<string> = new Set([
  "apply: rest after an entry",
  "apply: rest before a snapshot",
  "driver: find the disk busy with chunks",
  "driver: lose a packet",
  "sessions: open one that ends soon",
  "snapshots: a chunk for a peer can't be read",
  "snapshots: send a piece of one byte",
  "snapshots: take long to check one",
  "snapshots: take one that is not due",
  "wal: begin a segment early",
]);

/**
 * Uses a random stream of its own, so the rest of the seed's plan stays the same. `smallPercent` is
 * the share of seeds with `smallSegmentBytes`.
 */
export function drawRealism(seed: number | string, smallPercent = 15): Realism {
  const dice = new Dice(new Random(seed).fork("realism"));
  return {
    syncMs: dice.spreadMs(0.5, 8),
    otherMs: dice.pick([0, 0.05]),
    maybe: drawMaybe(dice),
    ...(dice.chance(smallPercent) && { smallSegmentBytes: dice.spreadWhole(2000, 64_000) }),
  };
}

/** The disk must have a clock. It keeps these times through crashes. */
export function setDiskTimes({ faults }: SimDisk, { syncMs, otherMs }: Realism): void {
  faults.syncMs = syncMs;
  faults.syncJitterMs = syncMs;
  faults.otherMs = otherMs;
}

/**
 * Returns the function for `decideMaybe`. The paths that act like a fault are taken only while
 * `mayDisturb` returns true. `onTaken` is called for each rare path that is taken.
 */
export function rarePaths(
  seed: string,
  { maybe }: Realism,
  mayDisturb: () => boolean,
  onTaken: () => void,
): (point: string) => boolean {
  const random = new Random(seed).fork("maybe");
  return (point) => {
    const odds = maybe[point];
    if (odds === undefined || (DISTURBING.has(point) && !mayDisturb())) return false;
    const isTaken = random.chance(odds, 1000);
    if (isTaken) onTaken();
    return isTaken;
  };
}

/**
 * Resolves while the process waits for one of its next operations that change the disk. A crash at
 * a random time would mostly find the disk idle. Never resolves if the process ends before that.
 */
export function atOperation(disk: SimDisk, scheduler: Scheduler, dice: Dice): Promise<void> {
  let left = dice.spreadWhole(1, 8);
  return new Promise((resolve) => {
    disk.beforeOperation = (_count, operation) => {
      const isAwaitedChange = !["list", "open", "read", "close", "write"].includes(operation);
      // A kill inside the hook wouldn't stop the code that is running, as a real one does.
      if (isAwaitedChange && --left === 0) scheduler.after(0, resolve);
      return undefined;
    };
  });
}
