/**
 * The Disk port on a real directory. Writes go to the page cache at once; syncs run in the
 * background.
 */

import { dirname, join, resolve } from "node:path";
import { type Disk, DiskError, type DiskFile, IDENTITY_NAME } from "@holdfast/replica";
import { checkUntrimmedNames } from "../basics/written.ts";
import { codeOf } from "../system/error-code.ts";
import { softLimit } from "../system/soft-limit.ts";
import { createForOwner } from "./data-owner.ts";
import { DataSyncs } from "./data-syncs.ts";
import { type ReservingFileSystem, withReserve } from "./descriptor-reserve.ts";
import {
  DirectoryInUseError,
  type DirectoryLock,
  isLockName,
  lockDirectory,
} from "./directory-lock.ts";
import { asDiskError, attempt } from "./disk-error.ts";
import { RealFile } from "./disk-file.ts";
import { fenced } from "./fenced-file-system.ts";
import { type FileSystem, nodeFileSystem } from "./file-system.ts";
import { syncingFolder } from "./folder-sync.ts";
import { namingOwner } from "./permissions.ts";
import { bootNumber } from "./place.ts";
import { readMany } from "./reading-thread.ts";
import { freeBytesAt } from "./volume.ts";
import { forWindows } from "./windows-file-system.ts";

/** A directory that only this process uses until it is closed. */
export interface DirectoryDisk extends Disk {
  /** Absolute path. */
  readonly dir: string;
  /**
   * False if the file system has no Unix sockets. Then a process in another container (network
   * namespace) can take the directory while this one is suspended.
   */
  readonly lockSpansContainers: boolean;
  /**
   * Resolves if the directory has been taken, moved or deleted. All changes and syncs then fail
   * with this error.
   */
  readonly lockLost?: Promise<Error> | undefined;
  /** Releases the directory. Open files stay usable, so close them first. */
  close(): Promise<void>;
}

/**
 * Creates the directory if it doesn't exist, durably, and locks it before touching anything in it.
 * Rejects with `DirectoryInUseError` or `DiskError`, or like {@link checkUntrimmedNames}. `onSync`
 * is called with the duration of each sync of a file, in ms.
 */
export async function openDirectoryDisk(
  dir: string,
  onSync?: (tookMs: number) => void,
  onRead?: (bytes: number) => void,
): Promise<DirectoryDisk> {
  checkUntrimmedNames(dir, IDENTITY_NAME);
  const read: FileSystem["read"] = (fd, bytes, position) => {
    onRead?.(bytes.length);
    return nodeFileSystem.read(fd, bytes, position);
  };
  const readCounted: typeof readMany = async (places) => {
    const bytes = await readMany(places);
    onRead?.(bytes?.length ?? 0);
    return bytes;
  };
  const fileSystem = { ...nodeFileSystem, read, readMany: readCounted };
  return await openDiskOn(fileSystem, dir, onSync).catch((error: unknown) => {
    throw namingOwner(error, dir);
  });
}

/** Like `openDirectoryDisk`, with a given file system. For tests. */
export async function openDiskOn(
  fileSystem: FileSystem,
  dir: string,
  onSync?: (tookMs: number) => void,
  isWindows: boolean = process.platform === "win32",
): Promise<DirectoryDisk> {
  const path = resolve(dir);
  await attempt(`Cannot create directory ${path}`, () => fileSystem.makeDirectory(path));
  const lock = await lockDirectory(path).catch((error: unknown) => {
    if (error instanceof DirectoryInUseError) throw error;
    throw asDiskError(`Cannot lock directory ${path}`, error);
  });
  let fs = withReserve(fenced(fileSystem, lock));
  try {
    const { realDir } = lock;
    if (isWindows) fs = await attempt(`Cannot open ${path}`, () => forWindows(fs, realDir));
    await attempt(`Cannot make the name of ${path} durable`, () => syncNamesAbove(fs, path));
    const names = await syncingFolder((flags) => openNames(fs, realDir, flags), isWindows);
    return new RealDisk(path, fs, lock, names, new DataSyncs(fs, undefined, onSync));
  } catch (error) {
    fs.release();
    await lock.release();
    throw error;
  }
}

/** On Windows, a first sync shows whether the file system can do that. */
async function openNames(fs: FileSystem, dir: string, flags: "r" | "r+"): Promise<RealFile> {
  const names = await RealFile.open(fs, dir, flags);
  try {
    if (flags === "r+") await names.sync();
    return names;
  } catch (error) {
    await names.close();
    throw error;
  }
}

class RealDisk implements DirectoryDisk {
  readonly dir: string;
  readonly lockSpansContainers: boolean;
  readonly lockLost: Promise<Error> | undefined;
  readonly boot = bootNumber();
  private readonly fs: ReservingFileSystem;
  private readonly lock: DirectoryLock;
  private readonly names: RealFile | undefined;
  private readonly syncs: DataSyncs;
  /** A server takes up to 4096 for its clients. */
  private readonly hasManyDescriptors = (softLimit("open files") ?? 0) >= 8192;
  private closing: Promise<void> | undefined;

  constructor(
    dir: string,
    fs: ReservingFileSystem,
    lock: DirectoryLock,
    names: RealFile | undefined,
    syncs: DataSyncs,
  ) {
    this.dir = dir;
    this.lockSpansContainers = lock.spansContainers;
    this.lockLost = lock.fence?.lost;
    this.fs = fs;
    this.lock = lock;
    this.names = names;
    this.syncs = syncs;
  }

  /** Once the process is out of descriptors, idle files would use up those of the log. */
  get idleFilesMax(): number {
    if (this.fs.isReserveUsed()) return 0;
    return this.hasManyDescriptors ? 1024 : 64;
  }

  checkLock(): void {
    this.lock.fence?.confirm();
  }

  freeBytes(): number {
    return freeBytesAt(this.lock.realDir);
  }

  async list(): Promise<readonly string[]> {
    this.checkOpen();
    return attempt(`Cannot list ${this.dir}`, () => namesIn(this.fs, this.lock.realDir));
  }

  async open(name: string): Promise<DiskFile> {
    return RealFile.open(this.fs, this.pathOf(name), "r+", this.syncs);
  }

  async create(name: string): Promise<DiskFile> {
    const path = this.pathOf(name);
    createForOwner(path);
    return RealFile.open(this.fs, path, "w+", this.syncs);
  }

  async readMany(
    spans: readonly { readonly file: DiskFile; readonly at: number; readonly end: number }[],
  ): Promise<Uint8Array | undefined> {
    const places: number[] = [];
    for (const { file, at, end } of spans) {
      if (!(file instanceof RealFile)) return undefined;
      places.push(file.fd, at, end - at);
    }
    return await this.fs.readMany?.(places);
  }

  async rename(from: string, to: string): Promise<void> {
    const [fromPath, toPath] = [this.pathOf(from), this.pathOf(to)];
    await attempt(`Cannot rename ${fromPath} to ${to}`, () => this.fs.rename(fromPath, toPath));
  }

  async remove(name: string): Promise<void> {
    const path = this.pathOf(name);
    try {
      await attempt(`Cannot remove ${path}`, () => this.fs.remove(path));
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== "not-found") throw error;
    }
  }

  async syncDirectory(): Promise<void> {
    this.checkOpen();
    await this.names?.sync();
  }

  close(): Promise<void> {
    this.closing ??= this.finish();
    return this.closing;
  }

  private async finish(): Promise<void> {
    try {
      await this.names?.close();
    } finally {
      this.fs.release();
      await this.lock.release();
    }
  }

  private pathOf(name: string): string {
    this.checkOpen();
    if (/^\.{0,2}$|[/\\\0]/.test(name) || isLockName(name)) {
      throw new DiskError("io", `Name ${JSON.stringify(name)} is not a valid file name`);
    }
    return join(this.lock.realDir, name);
  }

  private checkOpen(): void {
    if (this.closing !== undefined) throw new DiskError("closed", `Disk ${this.dir} is closed`);
  }
}

function namesIn(fs: FileSystem, dir: string): readonly string[] {
  return fs
    .list(dir)
    .filter((name) => !isLockName(name))
    .sort();
}

/** Errors from file systems that can't sync a directory, or don't let this process do it. */
const NOT_SYNCED = ["EACCES", "EPERM", "EINVAL", "ENOTSUP"];

/**
 * Makes the names of `dir` and its parents durable, whoever created them: an operator, or an
 * earlier start that was killed before it got here. A directory with files in it has been through
 * this.
 */
async function syncNamesAbove(fs: FileSystem, dir: string): Promise<void> {
  if (namesIn(fs, dir).length > 0) return;
  for (let at = dir; at !== dirname(at); at = dirname(at)) {
    try {
      await syncingFolder((flags) => syncPath(fs, dirname(at), flags));
    } catch (error) {
      if (!NOT_SYNCED.includes(codeOf(error))) throw error;
    }
  }
}

async function syncPath(fs: FileSystem, path: string, flags: string): Promise<void> {
  const fd = await fs.open(path, flags);
  try {
    await fs.sync(fd);
  } finally {
    await fs.close(fd);
  }
}
