/**
 * Measures the disk space that one snapshot takes (space-4). If the disk fills up, the files are
 * removed at once, and the rest of the snapshot is only counted. That way the operator learns how
 * much space is needed, which no state machine can say in advance.
 */

import { assert } from "@holdfast/raft";
import { type Disk, DiskError, type DiskFile, isFull } from "../../ports.ts";

/** What the writers of snapshots and packs need of a file. */
export type WritableFile = Pick<DiskFile, "size" | "write" | "sync" | "close">;

/** File systems round each file up to a block, and need some space for its name. */
const FILE_OVERHEAD_BYTES = 8192;

export class SpaceMeter {
  /** Resolves when the snapshot takes no further space: it is saved, or was given up. */
  readonly ended: Promise<void>;
  readonly #disk: Pick<Disk, "create">;
  readonly #removeFiles: () => Promise<void>;
  readonly #open = new Set<DiskFile>();
  #end = (): void => {};
  #bytes = 0;
  #files = 0;
  #fullError: Error | undefined;
  #givingUp: Promise<void> | undefined;

  /** `removeFiles` must not reject because of the disk. */
  constructor(disk: Pick<Disk, "create">, removeFiles: () => Promise<void>) {
    this.#disk = disk;
    this.#removeFiles = removeFiles;
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
  }

  /** What has been written so far. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Once this is true, the files are gone, although writes to them seem to succeed. */
  get isCounting(): boolean {
    return this.#fullError !== undefined;
  }

  async create(name: string): Promise<WritableFile> {
    const file = await this.unlessFull(() => this.#disk.create(name));
    if (file !== undefined) this.#open.add(file);
    this.#files++;
    let size = 0;
    return {
      get size() {
        return size;
      },
      write: (position, bytes) => {
        const growth = Math.max(0, position + bytes.length - size);
        size += growth;
        this.#bytes += growth;
        try {
          if (!this.isCounting) file?.write(position, bytes);
        } catch (error) {
          this.#startCounting(error);
        }
      },
      sync: () => this.unlessFull(async () => await file?.sync()),
      close: async () => {
        if (file !== undefined && this.#open.delete(file)) await file.close();
      },
    };
  }

  /** Runs an operation that the snapshot needs. Undefined if the disk is full. */
  async unlessFull<T>(operation: () => Promise<T>): Promise<T | undefined> {
    try {
      if (!this.isCounting) return await operation();
    } catch (error) {
      this.#startCounting(error);
    }
    return undefined;
  }

  /** Call this after the last write. Throws the error of the disk if it was full. */
  requireWritten(): void {
    if (this.#fullError !== undefined) throw this.#fullError;
    assert(this.#givingUp === undefined, "space meter: the files of the snapshot are gone");
  }

  /** Adds the needed space to the error of a full disk. Returns other errors as they are. */
  explain(error: unknown): unknown {
    const bytes = this.#bytes + this.#files * FILE_OVERHEAD_BYTES;
    return isFull(error) ? needsSpace(bytes, error as Error) : error;
  }

  /** Closes and removes the files. */
  giveUp(): Promise<void> {
    this.#givingUp ??= this.#remove().finally(this.#end);
    return this.#givingUp;
  }

  end(): void {
    this.#end();
  }

  async #remove(): Promise<void> {
    const files = [...this.#open];
    this.#open.clear();
    // The space of an open file isn't freed.
    await Promise.allSettled(files.map((file) => file.close()));
    await this.#removeFiles();
  }

  #startCounting(error: unknown): void {
    if (!isFull(error)) throw error;
    this.#fullError ??= error as Error;
    // The caller waits for this when it has counted the rest.
    this.giveUp().catch(() => {});
  }
}

/** The error of a full disk, with the free space that a snapshot needs. */
export function needsSpace(bytes: number, cause: Error): DiskError {
  const size = `${Math.ceil(bytes / 1e6)} MB`;
  const message = `it needs ${size} of free disk space (${cause.message})`;
  return new DiskError("no-space", message, { cause });
}
