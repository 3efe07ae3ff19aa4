/** Writes the packs of a replica, and removes those that nothing needs (packs-1, packs-2). */

import { assert } from "@holdfast/raft/internal";
import { crc32 } from "../../bytes/crc32.ts";
import { type Disk, DiskError } from "../../ports.ts";
import { setAsideDamaged } from "../damaged-file.ts";
import { AlignedWrites } from "../snapshots/aligned-writes.ts";
import { snapshotIndexOf } from "../snapshots/file-names.ts";
import { GradualSync } from "../snapshots/gradual-sync.ts";
import { SLICE_BYTES } from "../snapshots/image.ts";
import type { SpaceMeter } from "../space/space-meter.ts";
import { type Pack, packIdOf, packName } from "./pack.ts";

/** What the replica's identity contributes. */
export interface PackOwner {
  newId(): number;
  /** Resolves once older releases refuse the directory. They would take its packs for damage. */
  allowPacks(): Promise<void>;
}

/** A usable snapshot. */
interface Lister {
  readonly name: string;
  readonly table?: { readonly packs: readonly Pack[] };
}

export class PackStore {
  /** Creates the files of the snapshot that is being saved. */
  meter: SpaceMeter | undefined;
  readonly #disk: Disk;
  readonly #owner: PackOwner | undefined;
  /** Durable with their names, or written for the snapshot that is being saved. */
  readonly #sound = new Map<number, Pack>();
  readonly #damaged = new Set<number>();
  /** Those that the snapshot which is being saved may list, and those of them that are new. */
  readonly #inUse = new Set<number>();
  readonly #written = new Set<number>();
  /** Saves looking for files in a directory that never had packs. */
  #mayHaveFiles: boolean;

  constructor(disk: Disk, owner: PackOwner | undefined, { sound, names }: FoundPacks) {
    this.#disk = disk;
    this.#owner = owner;
    for (const pack of sound) this.#sound.set(pack.id, pack);
    this.#mayHaveFiles = names.some((name) => packIdOf(name) !== undefined);
  }

  get all(): readonly Pack[] {
    return [...this.#sound.values()];
  }

  isSound({ id, crc }: Pack): boolean {
    return this.#sound.get(id)?.crc === crc;
  }

  /** Those that count as sound, but whose files are gone. */
  async missing(): Promise<readonly Pack[]> {
    const { all } = this;
    const names = new Set(all.length > 0 ? await this.#disk.list() : []);
    return all.filter((pack) => this.isSound(pack) && !names.has(packName(pack.id)));
  }

  /** See `PackFiles.has`. */
  use(pack: Pack): boolean {
    if (!this.isSound(pack)) return false;
    this.#inUse.add(pack.id);
    return true;
  }

  /** Its name is durable only after `syncDirectory`. */
  async write(
    chunks: (id: number) => AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<Pack> {
    const owner = this.#owner;
    if (owner === undefined) throw new Error("packs: this store can't write any");
    const { meter } = this;
    assert(meter !== undefined, "packs.write: no snapshot is being saved");
    await meter.unlessFull(() => owner.allowPacks());
    let id = owner.newId();
    // A random source that repeats itself must not cost a pack.
    while (this.#sound.has(id) || this.#damaged.has(id) || this.#inUse.has(id)) id++;
    this.#mayHaveFiles = true;
    this.#inUse.add(id);
    this.#written.add(id);
    const file = await meter.create(packName(id));
    let crc = 0;
    try {
      const sync = new GradualSync(file);
      const writes = new AlignedWrites(file, 0, SLICE_BYTES);
      for await (const chunk of chunks(id)) {
        writes.add(chunk);
        crc = crc32(chunk, crc);
        await sync.wrote(chunk.length);
      }
      writes.flush();
      await sync.finish();
      if (!meter.isCounting) this.#sound.set(id, { id, length: file.size, crc });
      return { id, length: file.size, crc };
    } finally {
      await file.close();
    }
  }

  /** The snapshot that was being saved may have its name now. */
  release(): void {
    this.#inUse.clear();
    this.#written.clear();
  }

  /** It never got its name. What can't be removed now goes before the next one is saved. */
  async abandon(): Promise<void> {
    const written = [...this.#written];
    for (const id of written) this.#sound.delete(id);
    this.release();
    try {
      for (const id of written) await this.#disk.remove(packName(id));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
  }

  /** No later checkpoint lists it. Once it isn't needed, it is set aside like a snapshot. */
  markDamaged({ id }: Pack): void {
    this.#sound.delete(id);
    this.#damaged.add(id);
  }

  /** Removes the packs that none of the usable snapshots lists. */
  async removeUnlisted(usable: () => readonly Lister[]): Promise<void> {
    if (!this.#mayHaveFiles) return;
    const names = await this.#disk.list();
    const known = new Set(usable().map(({ name }) => name));
    // Nobody knows what a damaged checkpoint lists, and it may be the last one.
    if (names.some((name) => snapshotIndexOf(name) !== undefined && !known.has(name))) return;
    const isUnlisted = (id: number): boolean =>
      !this.#inUse.has(id) &&
      !usable().some(({ table }) => table?.packs.some((one) => one.id === id));
    const unlisted = names.flatMap((name) => packIdOf(name) ?? []).filter(isUnlisted);
    if (unlisted.length === 0) return;
    for (const id of unlisted) this.#sound.delete(id);
    // A crash must not bring back a checkpoint without its packs.
    await this.#disk.syncDirectory();
    for (const id of unlisted) {
      if (!isUnlisted(id)) continue;
      if (this.#damaged.delete(id)) await setAsideDamaged(this.#disk, packName(id));
      else await this.#disk.remove(packName(id));
    }
  }
}

/** What a start has found: the packs that it has verified, and the names of all files. */
export interface FoundPacks {
  readonly sound: Iterable<Pack>;
  readonly names: readonly string[];
}
