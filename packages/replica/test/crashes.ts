/** Disks that crash or fail at a chosen operation, and the states that a crash can leave. */

import type { DiskErrorCode } from "@holdfast/replica";
import { type DiskOperation, Random, SimDisk, type SimDiskOptions } from "@holdfast/virtual";

export function makeDisk(options: Partial<SimDiskOptions> = {}, seed = 1): SimDisk {
  const random = new Random(seed);
  return new SimDisk({ random: () => random.fraction(), ...options });
}

/** Crashes just before operation number `crashAt` takes effect. The first operation is 1. */
export function crashingDisk(crashAt: number): SimDisk {
  const disk: SimDisk = makeDisk({ onOperation: crashOn(() => disk, crashAt) });
  return disk;
}

/** The same for a copy of a disk that a crash left. */
export function crashingCopy(left: SimDisk, crashAt: number): SimDisk {
  const copy: SimDisk = left.kill({ onOperation: crashOn(() => copy, crashAt) });
  return copy;
}

function crashOn(disk: () => SimDisk, crashAt: number): (count: number) => undefined {
  return (count) => {
    if (count === crashAt) disk().kill();
  };
}

/**
 * Of the operations that `matches` selects, number `failAt` fails with the code that `hit` returns.
 * All others succeed.
 */
export function failingDisk(
  failAt: number,
  matches: (operation: DiskOperation) => boolean,
  hit: () => DiskErrorCode,
): SimDisk {
  let seen = 0;
  return makeDisk({
    onOperation: (_count, operation) => {
      if (!matches(operation)) return undefined;
      seen += 1;
      return seen === failAt ? hit() : undefined;
    },
  });
}

/**
 * Some of the states that a crash can leave: after a kill, and after power losses that keep
 * nothing, everything and, `rounds` times, a random part of what was not synced.
 */
export function* fewOutcomes(disk: SimDisk, seed: string, rounds: number): Generator<SimDisk> {
  yield disk.kill();
  yield disk.crash({ keep: "none" });
  yield disk.crash({ keep: "all" });
  for (let round = 0; round < rounds; round += 1) yield someOf(disk, `${seed}/${round}`);
}

/** A power loss that keeps each unsynced sector and name by chance. */
export function someOf(disk: SimDisk, seed: string): SimDisk {
  const random = new Random(seed);
  return disk.crash({ keep: "some", random: () => random.fraction() });
}

/** The states of `fewOutcomes`, and each torn prefix of the write that was in progress. */
export function* allOutcomes(disk: SimDisk, seed: string, rounds: number): Generator<SimDisk> {
  yield* fewOutcomes(disk, seed, rounds);
  for (let tornBytes = 0; tornBytes <= disk.unsyncedWriteBytes; tornBytes += 1) {
    yield disk.crash({ keep: "none", tornBytes });
  }
}

/**
 * Identifies what a power loss has left: the names, which of them share a file, and the bytes.
 * Everything on such a disk is durable, so two with the same image behave alike.
 */
export function imageOf(disk: SimDisk): string {
  const names = disk.names();
  const files = names.map((name) => disk.state.find(name));
  const parts = names.map((name, at) => {
    const text = Buffer.from(disk.bytesOf(name)).toString("latin1");
    return `${name} ${files.indexOf(files[at])} ${text.length} ${text}`;
  });
  return parts.join();
}

/** The bytes of every file, as text that is easy to compare. */
export async function contents(disk: SimDisk): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const name of await disk.list()) found[name] = disk.bytesOf(name).join();
  return found;
}
