/** Whatever a crash leaves of a disk, each checkpoint on it has its packs (packs-1, packs-2). */

import { InvariantError } from "@holdfast/raft";
import {
  crc32,
  decodeTable,
  IDENTITY_NAME,
  type Pack,
  packIdOf,
  packName,
  readImage,
  snapshotIndexOf,
} from "@holdfast/replica";
import type { SimDisk } from "@holdfast/virtual";
import { type Inode, readable } from "@holdfast/virtual";

export class DurablePacks {
  readonly #disk: SimDisk;
  /** By the file of a snapshot. Empty for one that lacked packs from the start. */
  readonly #listed = new Map<number, readonly Pack[]>();

  constructor(disk: SimDisk) {
    this.#disk = disk;
    for (const [name, inode] of this.#snapshots()) {
      if (!hasWholePacks(disk, name, inode)) this.#listed.set(inode.id, []);
    }
  }

  /** Call it after each change of a name. Throws `InvariantError`. */
  check(): void {
    const { state } = this.#disk;
    // All files are being set aside.
    if (!this.#disk.has(IDENTITY_NAME)) return;
    for (const [name, inode] of this.#snapshots()) {
      const packs = this.#listed.get(inode.id) ?? packsOf(name, inode) ?? [];
      this.#listed.set(inode.id, packs);
      for (const { id, length } of packs) {
        const durable = state.durableNames().get(packName(id));
        if (state.find(packName(id)) === undefined) {
          throw new InvariantError("packs: one is removed while a checkpoint may list it");
        }
        if (durable?.stored().length !== length) {
          throw new InvariantError("packs: a checkpoint lists one that isn't durable");
        }
      }
    }
  }

  /** Those that a crash may leave. */
  #snapshots(): readonly (readonly [string, Inode])[] {
    const { state } = this.#disk;
    const all = [...state.durableNames(), ...state.visibleNames()];
    return all.filter(([name]) => snapshotIndexOf(name) !== undefined);
  }
}

/** Whether a power loss would leave the packs of this snapshot undamaged. */
export function hasWholePacks(disk: SimDisk, name: string, inode: Inode): boolean {
  return (packsOf(name, inode) ?? []).every(({ id, crc }) => {
    const file = disk.state.durableNames().get(packName(id));
    return file !== undefined && crc32(file.stored()) === crc;
  });
}

/** The snapshots whose own file, or one of whose packs, is named in `text`. */
export function snapshotsNamedIn(text: string, { state }: SimDisk): readonly number[] {
  return [...state.visibleNames()].flatMap(([name, inode]) => {
    const index = snapshotIndexOf(name);
    if (index === undefined) return [];
    const files = [name, ...(packsOf(name, inode) ?? []).map(({ id }) => packName(id))];
    return files.some((file) => text.includes(file)) ? index : [];
  });
}

/** None while a snapshot can't be read, as nobody knows what that one lists. */
export function unlistedPacksOn({ state }: SimDisk): readonly string[] {
  const listed = new Set<string>();
  for (const [name, inode] of state.visibleNames()) {
    if (snapshotIndexOf(name) === undefined) continue;
    if (readable(() => readImage(name, inode.stored(), undefined)) === undefined) return [];
    for (const { id } of packsOf(name, inode) ?? []) listed.add(packName(id));
  }
  return state.names().filter((name) => packIdOf(name) !== undefined && !listed.has(name));
}

function packsOf(name: string, inode: Inode): readonly Pack[] | undefined {
  const bytes = inode.stored();
  const header = readable(() => readImage(name, bytes, undefined));
  return header?.hasPacks && decodeTable(name, bytes).packs;
}
