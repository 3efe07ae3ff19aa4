/**
 * The directory for backups. Its calls run one after the other on a thread of their own, so a mount
 * that hangs blocks neither the event loop nor libuv's pool, which the log needs.
 */

import { constants, type Stats, type StatsFs } from "node:fs";
import { basename, join } from "node:path";
import type { TargetDisk, TargetFile } from "@holdfast/member";
import { DiskError } from "@holdfast/replica";
import { otherOwnerOf } from "../disk/data-owner.ts";
import { attempt } from "../disk/disk-error.ts";
import { syncingFolder } from "../disk/folder-sync.ts";
import { retryWhileHeld } from "../disk/held-files.ts";
import { FILE_MODE } from "../disk/permissions.ts";
import { type CallName, type SpareThread, startSpareThread } from "../disk/spare-thread.ts";
import { isSamePool } from "../disk/volume.ts";
import { isOutside } from "../settings/backup-settings.ts";
import { codeOf } from "../system/error-code.ts";

/** Without O_NONBLOCK, a named pipe in the place of a file would block the thread forever. */
const READING = constants.O_RDONLY | (constants.O_NONBLOCK ?? 0);
/** Errors from file systems that can't sync a directory, such as SMB. */
const NOT_SYNCED = ["EINVAL", "ENOTSUP", "EROFS"];

export class ThreadDisk implements TargetDisk {
  sharesVolume = false;
  readonly #dir: string;
  readonly #dataDir: string;
  #thread: Promise<SpareThread> | undefined;
  #isClosed = false;
  #wasMountPoint = false;

  /** Both paths are absolute. */
  constructor(dir: string, dataDir: string) {
    this.#dir = dir;
    this.#dataDir = dataDir;
  }

  async list(): Promise<readonly string[]> {
    await this.#checkOutside();
    return await attempt("Cannot list the directory", async () => {
      await this.#checkMounted();
      return (await this.#call<string[]>("readdirSync", this.#dir)).sort();
    });
  }

  open(name: string): Promise<TargetFile> {
    return this.#open(name, READING);
  }

  /** Fails if the name exists. */
  create(name: string): Promise<TargetFile> {
    return this.#open(name, "wx");
  }

  rename(from: string, to: string): Promise<void> {
    const paths = [from, to].map((name) => join(this.#dir, name));
    return attempt("Cannot name the file", () =>
      retryWhileHeld(() => this.#call("renameSync", ...paths)),
    );
  }

  remove(name: string): Promise<void> {
    return attempt("Cannot remove a file", () =>
      this.#call<void>("unlinkSync", join(this.#dir, name)).catch(unless(["ENOENT"])),
    );
  }

  async syncDirectory(): Promise<void> {
    await attempt("Cannot sync the directory", () =>
      syncingFolder(async (flags) => {
        const fd = await this.#call("openSync", this.#dir, flags === "r" ? READING : flags);
        try {
          await this.#call("fsyncSync", fd).catch(unless(NOT_SYNCED));
        } finally {
          await this.#call("closeSync", fd);
        }
      }),
    );
  }

  /** Doesn't wait for a call in flight. The end of the thread closes its files. */
  close(): void {
    this.#isClosed = true;
    this.#thread?.then((thread) => thread.end()).catch(() => {});
  }

  /** Links are followed here and not at the start, which a mount that hangs must not block. */
  async #checkOutside(): Promise<void> {
    const real = (path: string): Promise<string> =>
      attempt("Cannot list the directory", () => this.#call<string>("realpathSync", path));
    const dataDir = await real(this.#dataDir).catch(() => this.#dataDir);
    if (isOutside(await real(this.#dir), dataDir)) return;
    throw new Error("A link puts it inside the data directory: choose one outside");
  }

  /** A volume leaves an empty directory behind, on a disk that backups must not fill. */
  async #checkMounted(): Promise<void> {
    const own = await this.#call<Stats>("statSync", this.#dir);
    // Not `join`, which doesn't follow links.
    const parent = await this.#call<Stats>("statSync", `${this.#dir}/..`);
    const data = await this.#call<Stats>("statSync", this.#dataDir).catch(() => undefined);
    this.sharesVolume = own.dev === data?.dev || (await this.#sharesPool().catch(() => false));
    if (own.dev !== parent.dev) this.#wasMountPoint = true;
    else if (this.#wasMountPoint) throw new DiskError("io", "The volume was unmounted");
  }

  async #sharesPool(): Promise<boolean> {
    const measure = (path: string): Promise<StatsFs> => this.#call("statfsSync", path);
    return isSamePool(...(await Promise.all([measure(this.#dir), measure(this.#dataDir)])));
  }

  #open(name: string, flags: string | number): Promise<TargetFile> {
    const path = join(this.#dir, name);
    return attempt("Cannot open a file", async () => {
      const fd = await this.#call("openSync", path, flags, FILE_MODE);
      try {
        if (flags !== READING) await this.#giveToOwner(fd);
        const { size } = await this.#call<Stats>("fstatSync", fd);
        return new ThreadFile(() => this.#started(), path, fd, size);
      } catch (error) {
        await this.#call("closeSync", fd);
        throw error;
      }
    });
  }

  /** The owner of the data has to verify and restore the backups that root has made. */
  async #giveToOwner(fd: number): Promise<void> {
    const owner = otherOwnerOf(this.#dataDir);
    if (owner !== undefined)
      await this.#call("fchownSync", fd, owner.uid, owner.gid).catch(() => {});
  }

  async #call<T = number>(name: CallName, ...args: readonly unknown[]): Promise<T> {
    return await (await this.#started()).call<T>(name, ...args);
  }

  async #started(): Promise<SpareThread> {
    this.#thread ??= startSpareThread();
    const thread = await this.#thread.catch((error: unknown) => {
      this.#thread = undefined;
      throw error;
    });
    if (this.#isClosed) throw new DiskError("closed", "The member is closed");
    return thread;
  }
}

class ThreadFile implements TargetFile {
  readonly name: string;
  size: number;
  readonly #thread: () => Promise<SpareThread>;
  readonly #fd: number;
  /** The writes and syncs so far. After a failure it stays rejected. */
  #written: Promise<unknown> = Promise.resolve();

  constructor(thread: () => Promise<SpareThread>, path: string, fd: number, size: number) {
    this.name = basename(path);
    this.size = size;
    this.#thread = thread;
    this.#fd = fd;
  }

  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return attempt(`Cannot read ${this.name}`, async () => {
      const bytes = into?.subarray(0, length) ?? new Uint8Array(length);
      return bytes.subarray(0, await this.#transfer("read", bytes, position));
    });
  }

  write(position: number, bytes: Uint8Array): void {
    const copy = new Uint8Array(bytes);
    this.size = Math.max(this.size, position + copy.length);
    void this.#inTurn(async () => {
      const count = await this.#transfer("write", copy, position);
      if (count < copy.length) throw new Error("no bytes were written");
    });
  }

  sync(): Promise<void> {
    return this.#inTurn(() => this.#call("fsyncSync"));
  }

  async close(): Promise<void> {
    // Another file must not get the descriptor before the last write.
    await this.#written.catch(() => {});
    await attempt(`Cannot close ${this.name}`, () => this.#call("closeSync"));
  }

  async #call(name: CallName): Promise<void> {
    await (await this.#thread()).call(name, this.#fd);
  }

  #inTurn(call: () => Promise<void>): Promise<void> {
    const done = this.#written.then(() => attempt(`Cannot write ${this.name}`, call));
    this.#written = done;
    done.catch(() => {});
    return done;
  }

  /** A call may take fewer bytes than it is given. Returns how many all have taken. */
  async #transfer(name: "read" | "write", bytes: Uint8Array, position: number): Promise<number> {
    let done = 0;
    for (let count = -1; count !== 0 && done < bytes.length; done += count) {
      count = await (await this.#thread())[name](this.#fd, bytes.subarray(done), position + done);
    }
    return done;
  }
}

function unless(codes: readonly string[]): (error: unknown) => void {
  return (error) => {
    if (!codes.includes(codeOf(error))) throw error;
  };
}
