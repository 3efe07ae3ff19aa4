/** A folder for backups that outlasts all disks of the members, and that several may mount. */

import {
  BackupFolder,
  candidatesIn,
  type HostedBackups,
  partsOfName,
  type TargetFile,
} from "@holdfast/member";
import { type Clock, DiskError, foundCluster } from "@holdfast/replica";
import type { Dice } from "@holdfast/sim";
import { SimDisk } from "@holdfast/virtual";
import { DATE_MS, type Program } from "../library/world/program.ts";

/** About the operations on its disk with which a founder restores a backup. */
const OPERATIONS = 25;
/** A founder lists its folder for each answer, so this is the least that an answer then takes. */
const LIST_MS_MAX = 600;

export class BackupVolume {
  readonly disk: SimDisk = new SimDisk({ random: () => 0 });
  isMounted = true;
  isReadOnly = false;
  /** The time that a read of more than a header takes. It also slows down a listing. */
  readMs = 1;
  /** These files haven't been copied here yet. */
  readonly hidden: Set<string> = new Set();
  readonly #damaged = new Set<string>();

  /** The backups that a restore could use. */
  get sound(): readonly string[] {
    return this.#names.filter((name) => name.endsWith(".snap") && !this.#damaged.has(name));
  }

  /** The highest `n` in the values `OWNER-n!` that the file has; 0 without any. */
  countIn(name: string, owner: string): number {
    const text = Buffer.from(this.disk.bytesOf(name)).toString("latin1");
    const counts = [...text.matchAll(new RegExp(`${owner}-(\\d+)!`, "g"))];
    return Math.max(0, ...counts.map(([, count]) => Number(count)));
  }

  damage(name: string): void {
    this.disk.flipBit(name, this.disk.bytesOf(name).length - 1, 0);
    this.#damaged.add(name);
  }

  /** As an operator would. */
  async moveAway(isMeant: (clusterId: number) => boolean): Promise<void> {
    const names = this.disk.names().filter((name) => isMeant(partsOfName(name)?.clusterId ?? 0));
    for (const name of names) await this.disk.remove(name);
  }

  /**
   * Each call runs in the process, so it waits during a pause and never ends after a kill. While
   * `looksEmpty` holds, the folder is as if an operator had moved all files away.
   */
  mountIn(
    program: Program,
    onRemove: (name: string) => void,
    looksEmpty: () => boolean = () => false,
  ): HostedBackups["target"] {
    const { disk } = this;
    const run = async <T>(call: () => Promise<T>, ms = 1): Promise<T> => {
      await program.sleep(ms);
      if (!this.isMounted) throw new DiskError("not-found", "The volume isn't mounted");
      return await call();
    };
    const slowly = (file: TargetFile): TargetFile => ({
      name: file.name,
      get size() {
        return file.size;
      },
      read: (at, length) => run(() => file.read(at, length), at === 0 ? 1 : this.readMs),
      write: (at, bytes) => file.write(at, bytes),
      sync: () => run(() => file.sync()),
      close: () => file.close(),
    });
    const create = (name: string): Promise<TargetFile> =>
      this.isReadOnly ? Promise.reject(new DiskError("io", "Read-only")) : disk.create(name);
    return {
      list: () =>
        run(async () => (looksEmpty() ? [] : this.#names), Math.min(this.readMs, LIST_MS_MAX)),
      open: (name) => run(() => disk.open(name)).then(slowly),
      create: (name) => run(() => create(name)).then(slowly),
      rename: (from, to) => run(() => disk.rename(from, to)),
      remove: (name) => run(() => disk.remove(name)).then(() => onRemove(name)),
      syncDirectory: () => run(() => disk.syncDirectory()),
    };
  }

  get #names(): readonly string[] {
    return this.disk.names().filter((name) => !this.hidden.has(name));
  }
}

/** What `holdfast snapshot restore` writes, given all these backups. Undefined if it would ask. */
export async function restoredDisk(
  volumes: readonly BackupVolume[],
  number: number,
  { clock, dice }: { readonly clock: Clock; readonly dice: Dice },
): Promise<SimDisk | undefined> {
  const holdings = volumes.map(async ({ disk }) => {
    const folder = new BackupFolder(disk);
    return (await folder.read()).holdings.map((one) => ({ ...one, folder }));
  });
  const [only, another] = candidatesIn((await Promise.all(holdings)).flat());
  if (only?.newest === undefined || another !== undefined) return undefined;
  const disk = new SimDisk({ random: () => 0 });
  const date = Math.floor(DATE_MS + clock.now());
  await only.folder.open(only.newest.name, async ({ clusterId, meta }, chunks) => {
    const state = { snapshot: { meta, chunks }, entries: [], floor: date * 1000 };
    const random = (): number => dice.between(0, 2 ** 32 - 1);
    await foundCluster(disk, number, { ...state, from: { clusterId, date } }, random);
  });
  return disk.crash({ keep: "none" }, { clock });
}

/** Calls `crash` at a random step, if a founder restores a backup to this disk. */
export function amidRestore(disk: SimDisk, dice: Dice, crash: () => void): void {
  let left = dice.between(1, OPERATIONS);
  let hasBegun = false;
  disk.beforeOperation = (_count, _operation, name) => {
    hasBegun ||= name === "restoring.snap";
    if (hasBegun && --left === 0) crash();
    return undefined;
  };
}
