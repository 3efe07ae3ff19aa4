/**
 * Runs calls to the file system in libuv's thread pool, and elsewhere while the application has
 * filled it (fault:pool-full). See docs/decisions/0016-a-spare-thread.md.
 */

import * as fs from "node:fs";
import { promisify } from "node:util";
import { isPoolClaimed, isPoolFull, Marker } from "../system/thread-pool.ts";
import { FILE_MODE } from "./permissions.ts";
import { type SpareThread, spareThread } from "./spare-thread.ts";

/** The calls that run in the pool. Tests replace them. */
export interface PoolCalls {
  open(path: string, flags: string): Promise<number>;
  close(fd: number): Promise<void>;
  read(fd: number, bytes: Uint8Array, position: number): Promise<number>;
  fsync(fd: number): Promise<void>;
  fdatasync(fd: number): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
}

const open = promisify(fs.open);
const read = promisify(fs.read);

export const POOL_CALLS: PoolCalls = {
  open: (path, flags) => open(path, flags, FILE_MODE),
  close: promisify(fs.close),
  read: async (fd, bytes, position) => (await read(fd, bytes, 0, bytes.length, position)).bytesRead,
  fsync: promisify(fs.fsync),
  fdatasync: promisify(fs.fdatasync),
  rename: fs.promises.rename,
  unlink: fs.promises.unlink,
};

/** A sync that was repeated on the spare thread. It can't be canceled, so it still runs later. */
interface OvertakenSync {
  readonly fd: number;
  readonly marker: Marker;
  readonly done: Promise<void>;
}

export class BackgroundCalls {
  readonly #pool: PoolCalls;
  /** Until they succeed, or their file is closed. */
  readonly #overtaken = new Set<OvertakenSync>();

  constructor(pool: PoolCalls = POOL_CALLS) {
    this.#pool = pool;
  }

  /** Not on the spare thread: in a worker, Node tracks the descriptors that it opens and closes. */
  async open(path: string, flags: string): Promise<number> {
    if (await isPoolFree()) return await inPool(() => this.#pool.open(path, flags));
    return fs.openSync(path, flags, FILE_MODE);
  }

  async close(fd: number): Promise<void> {
    if (this.#overtakenOf(fd).length === 0 && (await isPoolFree())) {
      await inPool(() => this.#pool.close(fd));
    } else {
      this.closeNow(fd);
    }
  }

  closeNow(fd: number): void {
    const syncs = this.#overtakenOf(fd);
    if (syncs.length === 0) {
      fs.closeSync(fd);
      return;
    }
    // Another file must not get the descriptor before they have run.
    for (const sync of syncs) this.#overtaken.delete(sync);
    void Promise.allSettled(syncs.map(({ done }) => done)).then(() => fs.close(fd, () => {}));
  }

  async read(fd: number, bytes: Uint8Array, position: number): Promise<number> {
    const spare = await spareIfNeeded();
    if (spare !== undefined) return await spare.read(fd, bytes, position);
    return await inPool(() => this.#pool.read(fd, bytes, position));
  }

  async rename(from: string, to: string): Promise<void> {
    const spare = await spareIfNeeded();
    await (spare?.call("renameSync", from, to) ?? inPool(() => this.#pool.rename(from, to)));
  }

  async remove(path: string): Promise<void> {
    const spare = await spareIfNeeded();
    await (spare?.call("unlinkSync", path) ?? inPool(() => this.#pool.unlink(path)));
  }

  sync(name: "fsync" | "fdatasync", fd: number): Promise<void> {
    // A marker for each sync takes 5 % of a busy server's time.
    const isSafe = isPoolClaimed() && this.#overtaken.size === 0;
    return isSafe ? this.#pool[name](fd) : this.#syncWatched(name, fd);
  }

  /** A sync can be repeated, so unlike other calls it needn't wait for a marker first. */
  async #syncWatched(name: "fsync" | "fdatasync", fd: number): Promise<void> {
    const spare = isPoolFull() ? await spareThread() : undefined;
    await (spare?.call(`${name}Sync`, fd) ?? this.#syncInPool(name, fd));
    await this.confirm(fd);
  }

  /**
   * Must follow each sync. The kernel reports a write error only once, so an overtaken sync that
   * has started may have received it instead (fault:sync-failed).
   */
  confirm(fd: number): Promise<void> | undefined {
    return this.#overtaken.size === 0 ? undefined : this.#awaitOvertaken(fd);
  }

  async #awaitOvertaken(fd: number): Promise<void> {
    for (const { marker, done } of this.#overtakenOf(fd)) if (marker.hasRun) await done;
  }

  async #syncInPool(name: "fsync" | "fdatasync", fd: number): Promise<void> {
    const marker = new Marker();
    const done = this.#pool[name](fd);
    const sync = { fd, marker, done };
    done.then(
      () => this.#overtaken.delete(sync),
      () => {},
    );
    const spare = (await marker.isPrompt) ? undefined : await spareThread();
    if (spare === undefined || marker.hasRun) return await marker.waitFor(done);
    this.#overtaken.add(sync);
    await spare.call(`${name}Sync`, fd);
  }

  #overtakenOf(fd: number): readonly OvertakenSync[] {
    return [...this.#overtaken].filter((sync) => sync.fd === fd);
  }
}

async function isPoolFree(): Promise<boolean> {
  return isPoolClaimed() || (!isPoolFull() && (await new Marker().isPrompt));
}

async function spareIfNeeded(): Promise<SpareThread | undefined> {
  return (await isPoolFree()) ? undefined : await spareThread();
}

function inPool<T>(call: () => Promise<T>): Promise<T> {
  return isPoolClaimed() ? call() : new Marker().waitFor(call());
}
