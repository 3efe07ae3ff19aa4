/**
 * Records the file system calls of the real disk, and replays them on a simulated disk that can
 * lose power after any of them.
 */

import { basename, dirname } from "node:path";
import type { Clock, DiskFile } from "@holdfast/replica";
import { Random, SimDisk } from "@holdfast/virtual";
import { type FileSystem, nodeFileSystem } from "../src/disk/file-system.ts";

/** The state that steps change. The directory is also a file, which can be synced. */
interface World {
  readonly disk: SimDisk;
  readonly files: Map<number, DiskFile | { sync(): Promise<void> }>;
  /** Callbacks that end the pending syncs, by id. */
  readonly syncs: Map<number, () => void>;
  readonly clock: ManualClock;
}

type Step = (world: World) => unknown;

/**
 * Records all changes to files and names in `dir`. Asynchronous calls count once they have ended. A
 * sync covers everything before its start.
 */
export class Recording {
  readonly fs: FileSystem;
  readonly #steps: Step[] = [];

  constructor(dir: string) {
    const real = nodeFileSystem;
    const steps = this.#steps;
    let syncs = 0;
    const synced = async (fd: number, sync: (fd: number) => Promise<void>): Promise<void> => {
      const id = syncs++;
      steps.push(({ files, syncs, clock }) => {
        const file = files.get(fd);
        if (file === undefined) return;
        void file.sync();
        syncs.set(id, clock.newest);
      });
      await sync(fd);
      steps.push(({ syncs }) => syncs.get(id)?.());
    };
    const onFile = (fd: number, act: (file: DiskFile) => unknown): void => {
      steps.push(({ files }) => act(files.get(fd) as DiskFile));
    };
    this.fs = {
      ...real,
      open: async (path, flags) => {
        const fd = await real.open(path, flags);
        const name = basename(path);
        if (path === dir) {
          steps.push(({ disk, files }) => files.set(fd, { sync: () => disk.syncDirectory() }));
        } else if (dirname(path) === dir) {
          steps.push(async ({ disk, files }) => {
            files.set(fd, await (flags === "w+" ? disk.create(name) : disk.open(name)));
          });
        } else {
          steps.push(({ files }) => files.delete(fd));
        }
        return fd;
      },
      write: (fd, bytes, position) => {
        const count = real.write(fd, bytes, position);
        const copy = bytes.slice(0, count);
        onFile(fd, (file) => file.write(position, copy));
        return count;
      },
      truncate: (fd, size) => {
        real.truncate(fd, size);
        onFile(fd, (file) => file.truncate(size));
      },
      sync: (fd) => synced(fd, real.sync),
      syncData: (fd) => synced(fd, real.syncData),
      syncDataNow: (fd) => synced(fd, real.syncData),
      rename: async (from, to) => {
        await real.rename(from, to);
        steps.push(({ disk }) => disk.rename(basename(from), basename(to)));
      },
      remove: async (path) => {
        await real.remove(path);
        steps.push(({ disk }) => disk.remove(basename(path)));
      },
    };
  }

  /** Number of steps so far. */
  get length(): number {
    return this.#steps.length;
  }

  /** Yields a copy of the disk after each number of steps, from 0. The caller may crash it. */
  async *replay(): AsyncGenerator<SimDisk> {
    const clock = new ManualClock();
    const random = new Random(1);
    const disk = new SimDisk({ random: () => random.fraction(), clock, syncMs: () => 1 });
    const world: World = { disk, files: new Map(), syncs: new Map(), clock };
    yield disk.copy({ clock: INSTANT_CLOCK });
    for (const step of this.#steps) {
      await step(world);
      yield disk.copy({ clock: INSTANT_CLOCK });
    }
  }
}

/** A clock whose timers fire only when the recording calls them. */
class ManualClock implements Clock {
  /** Callback of the newest timer. */
  newest: () => void = () => {};

  now(): number {
    return 0;
  }

  setTimer(_delayMs: number, run: () => void): { cancel(): void } {
    this.newest = run;
    return { cancel: () => {} };
  }

  soon(run: () => void): void {
    queueMicrotask(run);
  }
}

/** A clock whose timers fire at once, for the copies. */
const INSTANT_CLOCK: Clock = {
  now: () => 0,
  setTimer: (_delayMs, run) => {
    queueMicrotask(run);
    return { cancel: () => {} };
  },
  soon: queueMicrotask,
};
