/**
 * The parts of `node:fs` that the directory disk uses. Tests replace them to simulate short writes
 * and failures, or to record calls.
 */

import * as fs from "node:fs";
import { dirname } from "node:path";
import { codeOf } from "../system/error-code.ts";
import { BackgroundCalls } from "./background-calls.ts";
import { DIRECTORY_MODE, FILE_MODE } from "./permissions.ts";

export interface FileSystem {
  open(path: string, flags: string): Promise<number>;
  openSync(path: string, flags: string): number;
  close(fd: number): Promise<void>;
  closeSync(fd: number): void;
  sizeOf(fd: number): number;
  /** Reads up to `bytes.length` bytes and returns how many; 0 at the end of the file. */
  read(fd: number, bytes: Uint8Array, position: number): Promise<number>;
  /** See `Disk.readMany`. Each read has three numbers: descriptor, position and length. */
  readMany?(places: readonly number[]): Promise<Uint8Array | undefined>;
  /** Writes some or all of `bytes` and returns how many. */
  write(fd: number, bytes: Uint8Array, position: number): number;
  truncate(fd: number, size: number): void;
  /** Syncs data and all metadata, including the names in a directory. */
  sync(fd: number): Promise<void>;
  /** Syncs the data and the metadata needed to read it back. */
  syncData(fd: number): Promise<void>;
  /** Like `syncData`, but blocks the calling thread while the disk works. */
  syncDataNow(fd: number): Promise<void> | undefined;
  /** Creates the directory and its parents. Does nothing if it exists. */
  makeDirectory(path: string): Promise<void>;
  /** Names of the regular files in a directory. */
  list(path: string): readonly string[];
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
}

const background = new BackgroundCalls();

async function makeDirectory(path: string): Promise<void> {
  try {
    await fs.promises.mkdir(path, { recursive: true, mode: DIRECTORY_MODE });
  } catch (error) {
    // Node reports ENOENT if the file system is read-only. One directory alone has the true reason.
    if (codeOf(error) !== "ENOENT") throw error;
    let missing = path;
    while (!fs.existsSync(dirname(missing))) missing = dirname(missing);
    await fs.promises.mkdir(missing, DIRECTORY_MODE);
    throw error;
  }
}

/** The real file system. */
export const nodeFileSystem: FileSystem = {
  open: (path, flags) => background.open(path, flags),
  openSync: (path, flags) => fs.openSync(path, flags, FILE_MODE),
  close: (fd) => background.close(fd),
  closeSync: (fd) => background.closeNow(fd),
  sizeOf: (fd) => fs.fstatSync(fd).size,
  read: (fd, bytes, position) => background.read(fd, bytes, position),
  write: (fd, bytes, position) => fs.writeSync(fd, bytes, 0, bytes.length, position),
  truncate: fs.ftruncateSync,
  sync: (fd) => background.sync("fsync", fd),
  syncData: (fd) => background.sync("fdatasync", fd),
  syncDataNow: (fd) => {
    fs.fdatasyncSync(fd);
    return background.confirm(fd);
  },
  makeDirectory,
  list: (path) => {
    const found = fs.readdirSync(path, { withFileTypes: true });
    return found.filter((entry) => entry.isFile()).map((entry) => entry.name);
  },
  rename: (from, to) => background.rename(from, to),
  remove: (path) => background.remove(path),
};
