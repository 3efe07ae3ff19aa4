/** Writes, verifies and removes the files of a member in the directory for backups (recovery-7). */

import { assert } from "@holdfast/raft";
import {
  DiskError,
  GradualSync,
  type ImageHeader,
  isContentError,
  isFull,
  messageOf,
  readImageHeader,
  type Signal,
  verifyImage,
} from "@holdfast/replica";
import { partsOfName } from "./backup-names.ts";
import type { TargetDisk, TargetFile } from "./backup-options.ts";
import type { Catalog, Listed } from "./catalog.ts";
import { isSameContent } from "./content.ts";

const UNFINISHED = ".tmp";
const CHUNK_BYTES = 1 << 20;

/** What `makeSpace` has done and found. */
export interface Clearing {
  readonly removed: number;
  /** The names of the backups that are damaged or can't be read. They stay. */
  readonly unusable: readonly string[];
}

export class BackupFiles {
  readonly #disk: TargetDisk;
  readonly #catalog: Catalog;
  readonly #keep: number;
  readonly #stopped: Signal;
  /** The listed backups that exist, oldest first. Valid after `find`. */
  #found: readonly Listed[] = [];
  #names: ReadonlySet<string> | undefined;
  /** The backup that was read whole since `find`, and whose name is on disk. */
  #verified: Listed | undefined;

  constructor(disk: TargetDisk, catalog: Catalog, keep: number, stopped: Signal) {
    this.#disk = disk;
    this.#catalog = catalog;
    this.#keep = keep;
    this.#stopped = stopped;
  }

  /** Removes what a crash has left, and returns the newest backup of this cluster. */
  async find(clusterId: number): Promise<Listed | undefined> {
    const names = new Set(await this.#disk.list());
    this.#names = names;
    this.#verified = undefined;
    const { all } = this.#catalog;
    for (const { name } of all) {
      if (names.has(name + UNFINISHED)) await this.#disk.remove(name + UNFINISHED);
    }
    // An unfinished file that a crash brought back after it had left the list would stay forever.
    if (all.some(({ isDone }) => !isDone)) await this.#disk.syncDirectory();
    this.#found = all.filter((one) => one.clusterId === clusterId && names.has(one.name));
    return this.#found.at(-1);
  }

  /** The number of this member's backups that exist. Valid after `find`. */
  get count(): number {
    return this.#found.length;
  }

  /** The size of all backups but the newest. Valid after `find`. */
  async bytesOfOld(): Promise<number> {
    let bytes = 0;
    for (const { name } of this.#found.slice(0, -1)) {
      const file = await this.#disk.open(name);
      bytes += file.size;
      await file.close();
    }
    return bytes;
  }

  isTaken(name: string): boolean {
    assert(this.#names !== undefined, "backups: a name is chosen before the directory is listed");
    return this.#names.has(name) || this.#names.has(name + UNFINISHED);
  }

  /**
   * Whether the directory has backups of a cluster that was restored from this one between `last`
   * and the time `now`. A restore then passes over `last` (restore-4). Valid after `find`.
   */
  wasRestoredSince(last: Listed, now: string): boolean {
    const writtenAt = partsOfName(last.name)?.time ?? now;
    return [...(this.#names ?? [])].some((name) => {
      const origin = partsOfName(name)?.origin;
      return origin?.clusterId === last.clusterId && writtenAt <= origin.time && origin.time < now;
    });
  }

  /** Reads the newest backup. One that is damaged or can't be read stays, but no longer counts. */
  async confirm(
    last: Listed,
    news: Partial<Pick<Listed, "date" | "currentUpTo">>,
  ): Promise<boolean> {
    assert(last === this.#found.at(-1), "backups: confirms another than the newest");
    const isGood = await this.#isDurable(last);
    this.#found = this.#found.slice(0, -1);
    if (isGood) this.#append({ ...last, ...news });
    return isGood;
  }

  /** The file gets its name when all of it is on disk and has been read back. */
  async add(backup: Listed, bytes: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    assert(!this.isTaken(backup.name), "backups: the name of a new one is taken");
    const disk = this.#disk;
    const unfinished = backup.name + UNFINISHED;
    // Those that are missing may be back with their volume before a backup succeeds.
    const listed = this.#catalog.all.filter((one) => one.isDone || this.#found.includes(one));
    await this.#save([...listed, backup]);
    try {
      await this.#write(unfinished, chunks);
      const isGood = await this.#isAsListed({ ...backup, name: unfinished }, verified);
      if (!isGood) throw new Error("The file was damaged when it was read back: check that disk");
      await disk.rename(unfinished, backup.name);
    } catch (error) {
      // Otherwise the next attempt removes it.
      await disk.remove(unfinished).catch(() => {});
      throw isFull(error) ? this.#withRemedy(error, bytes) : error;
    }
    await disk.syncDirectory();
    this.#append(backup);
  }

  /**
   * Only after `confirm` or `add` has succeeded. A backup takes the place of the one before it if
   * that has the same data, so that it pushes out no earlier state. The last backup of an earlier
   * cluster format stays, because it is the way back to the earlier release.
   */
  async prune(): Promise<void> {
    const [before, last] = this.#found.slice(-2);
    const isSame = before && last && isSameContent(before.content, last.content);
    if (isSame && (await this.#formatOf(before)) === (await this.#formatOf(last)))
      await this.#remove([before]);
    await this.#removeOld(this.#keep);
    await this.#save(this.#found);
  }

  /**
   * For a full volume, where no new backup can come first: removes the backups beyond `keep`,
   * except the newest that is good and those after it, which may be readable again later. If none
   * is good, all stay. With `isEnough` it keeps fewer, and removes the oldest until that holds.
   */
  async makeSpace(isEnough?: () => boolean): Promise<Clearing> {
    const keep = isEnough === undefined ? this.#keep : 1;
    const unusable: string[] = [];
    if (this.#found.length <= keep) return { removed: 0, unusable };
    for (const one of this.#found.toReversed()) {
      if (await this.#isDurable(one)) {
        this.#verified = one;
        return { removed: await this.#removeOld(keep, isEnough), unusable };
      }
      unusable.push(one.name);
    }
    return { removed: 0, unusable };
  }

  /** A lower `keep` helps only if it is below the number of backups that exist. */
  #withRemedy(cause: unknown, bytes: number): DiskError {
    const kept = Math.min(this.#found.length, this.#keep);
    const remedy = `make space for a backup of ${Math.ceil(bytes / 1e5) / 10} MB`;
    const other = kept > 1 ? `, or restart this member with keep below ${kept}` : "";
    return new DiskError("no-space", `${messageOf(cause)}; ${remedy}${other}`, { cause });
  }

  #append(backup: Listed): void {
    this.#verified = { ...backup, isDone: true };
    this.#found = [...this.#found, this.#verified];
  }

  async #isDurable(one: Listed): Promise<boolean> {
    if (!(await this.#isAsListed(one, verified).catch(() => false))) return false;
    // A crash may have come between the rename and its sync.
    await this.#disk.syncDirectory();
    return true;
  }

  /** Undefined for a cluster format before 7, and if the header is damaged. */
  async #formatOf(one: Listed): Promise<number | undefined> {
    let header: ImageHeader | undefined;
    await this.#isAsListed(one, async (file) => (header = await readImageHeader(file, undefined)));
    return header?.format;
  }

  /** Returns the number of files that it has removed. */
  #removeOld(keep: number, isEnough?: () => boolean): Promise<number> {
    assert(this.#verified !== undefined, "backups: removes old ones before one is verified");
    const old = this.#found.slice(0, -keep).slice(0, this.#found.indexOf(this.#verified));
    return this.#remove(old, isEnough);
  }

  async #remove(old: Listed[], isEnough?: () => boolean): Promise<number> {
    let removed = 0;
    for (const [at, one] of old.entries()) {
      if (isEnough?.() === true) {
        old.length = at;
        break;
      }
      // Another file may have got its name.
      const isOurs = await this.#isAsListed(one, (file) => readImageHeader(file, undefined));
      if (!isOurs) continue;
      await this.#disk.remove(one.name);
      removed++;
    }
    if (old.length > 0) await this.#disk.syncDirectory();
    this.#found = this.#found.filter((one) => !old.includes(one));
    return removed;
  }

  async #write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const isListed = this.#catalog.all.some((one) => one.name + UNFINISHED === name);
    assert(isListed, "backups: a file is created before it is listed");
    const file = await this.#disk.create(name);
    try {
      const syncing = new GradualSync(file);
      for await (const chunk of chunks) {
        this.#checkRunning();
        file.write(file.size, chunk);
        await syncing.wrote(chunk.length);
      }
      await syncing.finish();
    } finally {
      await file.close();
    }
  }

  async #isAsListed(
    { name, clusterId, index, payloadCrc }: Listed,
    read: (file: TargetFile) => Promise<ImageHeader>,
  ): Promise<boolean> {
    const file = await this.#disk.open(name);
    try {
      const header = await read(file);
      const isSameEntry = header.clusterId === clusterId && header.meta.index === index;
      return isSameEntry && header.payloadCrc === payloadCrc;
    } catch (error) {
      if (isContentError(error)) return false;
      throw error;
    } finally {
      await file.close();
    }
  }

  /** The data directory may have another owner once the member has closed. */
  async #save(all: readonly Listed[]): Promise<void> {
    this.#checkRunning();
    await this.#catalog.save(all);
  }

  #checkRunning(): void {
    if (this.#stopped.aborted) throw new Error("The member is closing");
  }
}

function verified(file: TargetFile): Promise<ImageHeader> {
  return verifyImage(file, undefined, CHUNK_BYTES);
}
