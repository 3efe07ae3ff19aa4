/**
 * Prepares the file for the next segment ahead of time. A sync takes half as long if the space was
 * allocated before, because the length and the extents of the file don't change.
 */

import { sometimes } from "@holdfast/raft";
import { maybe } from "../../maybe.ts";
import { type Disk, isFull } from "../../ports.ts";
import { syncNames } from "./sync-names.ts";

export const SPARE_NAME = "wal-spare.tmp";

/** Old segments that wait to become the spare. */
export const RESERVED_NAME: RegExp = /^wal-spare-.+\.tmp$/;
/** A snapshot frees many segments at once. Without them, the log would be written twice. */
const RESERVED_MAX = 8;

/** Zeros are written in chunks of this size. */
const CHUNK_BYTES = 256 * 1024;

export class Spare {
  /** While the disk is full, no spare is prepared or kept. */
  isUnwanted = false;
  readonly #disk: Disk;
  readonly #segmentBytes: number;
  /** `unaffordable`: there was no space for it. The next segment tries again. */
  #state: "none" | "preparing" | "ready" | "taken" | "unaffordable" = "none";
  readonly #reserved: string[] = [];
  #recycled = false;
  #stopping = false;

  constructor(disk: Disk, segmentBytes: number) {
    this.#disk = disk;
    this.#segmentBytes = segmentBytes;
  }

  get isWanted(): boolean {
    return this.#state === "none" && !this.#stopping && !this.isUnwanted;
  }

  /**
   * Returns undefined if there is no spare. Otherwise the caller uses the file; `recycled` says
   * that it contains old data.
   */
  take(): { readonly recycled: boolean } | undefined {
    if (this.#state !== "ready" || maybe?.("wal: begin a segment without the spare"))
      return undefined;
    sometimes("wal: the spare becomes a segment");
    this.#state = "taken";
    return { recycled: this.#recycled };
  }

  /**
   * Call this once the new name of the taken file is durable. Before that, the next spare would be
   * the same file.
   */
  release(): void {
    if (this.#state === "taken" || this.#state === "unaffordable") this.#state = "none";
  }

  stop(): void {
    this.#stopping = true;
  }

  /** Removes the spare and the old segments that wait to become it. */
  async removeAll(): Promise<void> {
    const names = this.#reserved.splice(0);
    if (this.#state === "ready") this.#state = "none";
    if (this.#state !== "taken") names.push(SPARE_NAME);
    for (const name of names) await this.#disk.remove(name);
  }

  /** Uses the spare of an earlier run, whatever it contains, if it is long enough. */
  async adopt(): Promise<void> {
    // It may be an old segment whose new name is not durable yet: see `recycle`.
    await this.#disk.syncDirectory();
    if ((await this.#lengthOf(SPARE_NAME)) < this.#segmentBytes) return;
    sometimes("recovery: the spare of an earlier run is used");
    this.#offer(true);
  }

  /**
   * Writes zeros up to the length of a segment. If the disk is full, the next segment begins
   * without a spare; that is not an error. While the log is in use, each chunk is synced by itself,
   * because a larger flush would delay the syncs of the log.
   */
  async prepare({ isLogInUse }: { readonly isLogInUse: boolean }): Promise<void> {
    const old = this.isWanted ? this.#reserved.pop() : undefined;
    if (old !== undefined) return await this.#reuse(old);
    if (!this.isWanted) return;
    this.#state = "preparing";
    try {
      await this.#fill(isLogInUse);
    } catch (error) {
      this.#state = "unaffordable";
      if (!isFull(error)) throw error;
      sometimes("wal: no space for a spare");
      await this.#disk.remove(SPARE_NAME);
    }
  }

  /**
   * Keeps the old segment `name` as a spare if it is long enough, and returns whether it did. A
   * rename costs nothing, while removing a large file can stall a disk.
   */
  async recycle(name: string): Promise<boolean> {
    const hasRoom = this.isWanted || (!this.#stopping && this.#reserved.length < RESERVED_MAX);
    if (this.isUnwanted || !hasRoom) return false;
    if ((await this.#lengthOf(name)) < this.#segmentBytes) return false;
    try {
      await (this.isWanted ? this.#reuse(name) : this.#reserve(name));
    } catch (error) {
      // A new name may need space, too.
      if (isFull(error)) return false;
      throw error;
    }
    return true;
  }

  async #reserve(name: string): Promise<void> {
    const reserved = name.replace(/^wal-(.+)\.log$/, "wal-spare-$1.tmp");
    await this.#disk.rename(name, reserved);
    await syncNames(this.#disk);
    this.#reserved.push(reserved);
  }

  async #reuse(name: string): Promise<void> {
    this.#state = "preparing";
    try {
      await this.#disk.rename(name, SPARE_NAME);
    } catch (error) {
      this.#state = "unaffordable";
      throw error;
    }
    // The old name must be durably gone before the old records are overwritten.
    await syncNames(this.#disk);
    this.#offer(true);
  }

  #offer(recycled: boolean): void {
    this.#state = "ready";
    this.#recycled = recycled;
  }

  async #lengthOf(name: string): Promise<number> {
    const file = await this.#disk.open(name);
    const length = file.size;
    await file.close();
    return length;
  }

  async #fill(isLogInUse: boolean): Promise<void> {
    const file = await this.#disk.create(SPARE_NAME);
    try {
      const zeros = new Uint8Array(Math.min(CHUNK_BYTES, this.#segmentBytes));
      let end = 0;
      // Doesn't ask for the size of the file: a simulated process that is killed can't change it.
      while (end < this.#segmentBytes && !this.#stopping) {
        file.write(end, zeros.subarray(0, this.#segmentBytes - end));
        end += zeros.length;
        if (isLogInUse) await file.sync();
      }
      if (!isLogInUse) await file.sync();
      if (end >= this.#segmentBytes) this.#offer(false);
      else this.#state = "none";
    } finally {
      await file.close();
    }
  }
}
