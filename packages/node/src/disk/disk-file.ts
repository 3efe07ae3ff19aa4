/** An open file of the directory disk. Also opens the directory itself, to sync the names in it. */

import { basename } from "node:path";
import { DiskError, type DiskFile } from "@holdfast/replica";
import { codeOf } from "../system/error-code.ts";
import type { DataSyncs } from "./data-syncs.ts";
import { asDiskError, attempt } from "./disk-error.ts";
import type { FileSystem } from "./file-system.ts";

export class RealFile implements DiskFile {
  readonly name: string;
  private readonly fs: FileSystem;
  private readonly path: string;
  readonly fd: number;
  /** Undefined for a directory. */
  private readonly syncs: DataSyncs | undefined;
  private length: number;
  /** Bytes written since the last sync started. */
  private unsyncedBytes = 0;
  private state: "open" | "closed" = "open";
  /** The first failed sync. After that, the state of this file on disk is unknown. */
  private syncFailure: DiskError | undefined;
  private pending = 0;
  private whenIdle: (() => void) | undefined;

  private constructor(fs: FileSystem, path: string, fd: number, syncs: DataSyncs | undefined) {
    this.name = basename(path);
    this.fs = fs;
    this.path = path;
    this.fd = fd;
    this.syncs = syncs;
    this.length = fs.sizeOf(fd);
  }

  /** Open a directory with `r` and without `syncs`. Syncing it makes the names in it durable. */
  static open(
    fs: FileSystem,
    path: string,
    flags: "r+" | "w+" | "r",
    syncs?: DataSyncs,
  ): Promise<RealFile> {
    return attempt(`Cannot open ${path}`, async () => {
      const fd = await fs.open(path, flags);
      try {
        return new RealFile(fs, path, fd, syncs);
      } catch (error) {
        await fs.close(fd);
        throw error;
      }
    });
  }

  get size(): number {
    return this.length;
  }

  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return this.run("read", async () => {
      const size = Math.min(length, Math.max(0, this.length - position));
      const bytes = into?.subarray(0, size) ?? new Uint8Array(size);
      let done = 0;
      while (done < bytes.length) {
        const count = await this.readSome(bytes.subarray(done), position + done);
        if (count === 0) break;
        done += count;
      }
      return done === bytes.length ? bytes : bytes.subarray(0, done);
    });
  }

  write(position: number, bytes: Uint8Array): void {
    this.checkUsable();
    let done = 0;
    try {
      // A write may accept fewer bytes than given (fault:write-short).
      while (done < bytes.length) {
        const rest = done === 0 ? bytes : bytes.subarray(done);
        const taken = this.fs.write(this.fd, rest, position + done);
        if (taken === 0)
          throw new DiskError("io", `Cannot write ${this.path}: no bytes were written`);
        done += taken;
      }
    } catch (error) {
      throw asDiskError(`Cannot write ${this.path}`, error);
    } finally {
      this.unsyncedBytes += done;
      if (done > 0) this.length = Math.max(this.length, position + done);
    }
  }

  /** Not through `run`: a lone write waits for each layer of promises. */
  async sync(): Promise<void> {
    this.checkUsable();
    this.pending++;
    try {
      await this.flush();
    } catch (cause) {
      // The kernel may have dropped the pages and marked them clean, so a later success would prove
      // nothing (fault:sync-failed).
      const error = asDiskError(`Cannot sync ${this.path}`, cause);
      this.syncFailure ??= error;
      throw error;
    } finally {
      this.ended();
    }
    // If another sync failed while this one was running, this one can't prove that the data is on
    // disk.
    if (this.syncFailure !== undefined) throw this.syncFailure;
  }

  async truncate(size: number): Promise<void> {
    this.checkUsable();
    // Truncate synchronously, so that later writes and syncs come after it even if the caller
    // doesn't await.
    await this.run("truncate", () => {
      this.fs.truncate(this.fd, size);
      this.length = size;
    });
  }

  async close(): Promise<void> {
    if (this.state === "closed") return;
    this.state = "closed";
    // The descriptor must not be reused for another file while an operation still uses it.
    if (this.pending > 0) {
      await new Promise<void>((resolve) => {
        this.whenIdle = resolve;
      });
    }
    await attempt(`Cannot close ${this.path}`, () => this.fs.close(this.fd));
  }

  private flush(): Promise<void> {
    const { unsyncedBytes } = this;
    this.unsyncedBytes = 0;
    // A directory needs a full sync: fdatasync may skip a new name if the directory's size didn't
    // change.
    return this.syncs?.run(this.fd, unsyncedBytes) ?? this.fs.sync(this.fd);
  }

  private async readSome(bytes: Uint8Array, position: number): Promise<number> {
    for (;;) {
      try {
        return await this.fs.read(this.fd, bytes, position);
      } catch (error) {
        // libuv doesn't retry reads that were interrupted by a signal.
        if (codeOf(error) !== "EINTR") throw error;
      }
    }
  }

  private async run<T>(verb: string, action: () => T | Promise<T>): Promise<T> {
    this.checkOpen();
    this.pending++;
    try {
      return await attempt(`Cannot ${verb} ${this.path}`, action);
    } finally {
      this.ended();
    }
  }

  private ended(): void {
    this.pending--;
    if (this.pending === 0) this.whenIdle?.();
  }

  private checkOpen(): void {
    if (this.state === "closed") throw new DiskError("closed", `File ${this.path} is closed`);
  }

  private checkUsable(): void {
    this.checkOpen();
    if (this.syncFailure !== undefined) throw this.syncFailure;
  }
}
