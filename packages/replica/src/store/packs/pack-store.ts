/** Writes the packs of a replica, and removes those that nothing needs (packs-1, packs-2). */

import { assert } from "@holdfast/raft";
import { crc32 } from "../../bytes/crc32.ts";
import { type Disk, DiskError, isFull } from "../../ports.ts";
import { setAsideDamaged } from "../damaged-file.ts";
import { AlignedWrites } from "../snapshots/aligned-writes.ts";
import { snapshotIndexOf } from "../snapshots/file-names.ts";
import { GradualSync } from "../snapshots/gradual-sync.ts";
import { SLICE_BYTES } from "../snapshots/image.ts";
import type { SpaceMeter, WritableFile } from "../snapshots/space-meter.ts";
import { type Pack, packIdOf, packName } from "./pack.ts";

/** A pack that is being taken from a snapshot. A start removes it like any unfinished snapshot. */
const ADOPTING_NAME = "snapshot-pack.tmp";

/** What the replica's identity contributes. */
export interface PackOwner {
  newId(): number;
  /** Resolves once older releases refuse the directory. They would take its packs for damage. */
  allowPacks(): Promise<void>;
  /** The same for a snapshot of this cluster format. */
  allowFormat(format: number): Promise<void>;
}

/** A usable snapshot. */
interface Lister {
  readonly name: string;
  readonly table?: { readonly packs: readonly Pack[] };
}

export class PackStore {
  /** Creates the files of the snapshot that is being saved. */
  meter: SpaceMeter | undefined;
  /** See `PackFiles.atEnd`. */
  atEnd: ((isDurable: boolean) => Promise<void>) | undefined;
  beforeRemoval: (id: number) => Promise<void> = async () => {};
  /** A pack that no snapshot lists has lost its last reader. */
  hasReleased = false;
  readonly #disk: Disk;
  readonly #owner: PackOwner | undefined;
  /** Durable with their names, or written for the snapshot that is being saved. */
  readonly #sound = new Map<number, Pack>();
  readonly #damaged = new Set<number>();
  /** Those that the snapshot which is being saved may list, and those of them that are new. */
  readonly #inUse = new Set<number>();
  readonly #written = new Set<number>();
  /** Those of them that it lists although they are damaged. */
  readonly #tolerated = new Set<number>();
  /** By id: how many parts of the state machine read the pack (cache-2). */
  readonly #readers = new Map<number, number>();
  /** Those that only readers keep. */
  readonly #overdue = new Set<number>();
  /** What lets go of the packs that were taken from the last snapshot of another member. */
  readonly #adopted: (() => void)[] = [];
  /** The calls of `removeUnlisted` that are removing files. */
  readonly #removals = new Set<Promise<unknown>>();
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

  /** The snapshot that is being saved lists this pack, although it is damaged. */
  useDamaged({ id }: Pack): void {
    this.#inUse.add(id);
    this.#tolerated.add(id);
  }

  /** A pack of the snapshot that is being saved, whose damage that snapshot doesn't know of. */
  surpriseAmong(packs: readonly Pack[]): Pack | undefined {
    return packs.find((pack) => !this.isSound(pack) && !this.#tolerated.has(pack.id));
  }

  /** Whether none of the packs of this snapshot is known to be damaged. */
  areSoundIn({ table }: Lister): boolean {
    return table?.packs.every((pack) => this.isSound(pack)) !== false;
  }

  /** See `PackSource.keep`. Further calls of the returned function do nothing. */
  keep({ id }: Pack): () => void {
    let isKept = true;
    this.#readers.set(id, (this.#readers.get(id) ?? 0) + 1);
    return () => {
      const readers = (this.#readers.get(id) ?? 0) - Number(isKept);
      isKept = false;
      if (readers > 0) this.#readers.set(id, readers);
      else this.#readers.delete(id);
      if (readers === 0 && this.#overdue.delete(id)) this.hasReleased = true;
    };
  }

  /** See `PackSource.adopt`. Its name is durable only after `syncDirectory`. */
  async adopt(
    pack: Pack,
    chunks: AsyncIterator<Uint8Array>,
    isClosed: () => boolean,
  ): Promise<void> {
    const { id, length, crc } = pack;
    this.#adopted.push(this.keep(pack));
    if (this.isSound(pack) || this.#owner === undefined) return;
    await Promise.allSettled(this.#removals);
    if (this.#sound.has(id) || this.#damaged.has(id) || isClosed()) return;
    // Without `return`, so that the caller can read the rest.
    const rest = { [Symbol.asyncIterator]: () => ({ next: () => chunks.next() }) };
    try {
      await this.allow();
      const file = await this.#disk.create(ADOPTING_NAME);
      const written = await fillPack(file, rest);
      // A pack that was read with patches isn't the one that the snapshot names.
      if (written.length !== length || written.crc !== crc || isClosed()) return;
      await this.install(pack, ADOPTING_NAME);
    } catch (error) {
      if (!isFull(error)) throw error;
    } finally {
      if (!this.isSound(pack)) await this.#disk.remove(ADOPTING_NAME).catch(() => {});
    }
  }

  /** Whether another member's pack can have its name here. `keep` reserves that name. */
  mayReceive(pack: Pack): boolean {
    return this.#owner !== undefined && (this.isSound(pack) || !this.#isTaken(pack.id));
  }

  /** Call this before a pack of another member gets a file. */
  async allow(): Promise<void> {
    await this.#owner?.allowPacks();
    this.#mayHaveFiles = true;
  }

  /**
   * Gives the synced file `from` the name of this pack, which must be kept. It replaces a copy that
   * is here already, because that one may have damage that nobody has noticed yet.
   */
  async install({ id, length, crc }: Pack, from: string): Promise<void> {
    await Promise.allSettled(this.#removals);
    await this.#disk.rename(from, packName(id));
    await this.beforeRemoval(id);
    this.#damaged.delete(id);
    this.#sound.set(id, { id, length, crc });
  }

  /** A newer snapshot is durable. Of the adopted packs, only those stay that it lists. */
  releaseAdopted(): void {
    for (const release of this.#adopted.splice(0)) release();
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
    while (this.#isTaken(id)) id++;
    this.#mayHaveFiles = true;
    this.#inUse.add(id);
    this.#written.add(id);
    const { length, crc } = await fillPack(await meter.create(packName(id)), chunks(id));
    const pack = { id, length, crc };
    if (!meter.isCounting) this.#sound.set(id, pack);
    return pack;
  }

  /** The snapshot that was being saved is durable, or has failed. Call this before `release`. */
  async end(isDurable: boolean): Promise<void> {
    const { atEnd } = this;
    this.atEnd = undefined;
    await atEnd?.(isDurable);
  }

  /** The snapshot that was being saved may have its name now. */
  release(): void {
    this.#inUse.clear();
    this.#written.clear();
    this.#tolerated.clear();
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
    this.hasReleased = false;
    if (!this.#mayHaveFiles) return;
    const names = await this.#disk.list();
    const known = new Set(usable().map(({ name }) => name));
    // Nobody knows what a damaged checkpoint lists, and it may be the last one.
    if (names.some((name) => snapshotIndexOf(name) !== undefined && !known.has(name))) return;
    const isUnlisted = (id: number): boolean =>
      !this.#inUse.has(id) &&
      !usable().some(({ table }) => table?.packs.some((one) => one.id === id));
    const isUnneeded = (id: number): boolean => {
      if (!isUnlisted(id)) return false;
      if (this.#readers.has(id)) this.#overdue.add(id);
      return !this.#readers.has(id);
    };
    const unneeded = names.flatMap((name) => packIdOf(name) ?? []).filter(isUnneeded);
    if (unneeded.length === 0) return;
    const removal = this.#remove(unneeded, isUnneeded);
    this.#removals.add(removal);
    await removal.finally(() => this.#removals.delete(removal));
  }

  #isTaken(id: number): boolean {
    return [this.#sound, this.#damaged, this.#inUse, this.#readers].some((ids) => ids.has(id));
  }

  async #remove(ids: readonly number[], isUnneeded: (id: number) => boolean): Promise<void> {
    for (const id of ids) this.#sound.delete(id);
    // A crash must not bring back a checkpoint without its packs.
    await this.#disk.syncDirectory();
    for (const id of ids) {
      await this.beforeRemoval(id);
      if (!isUnneeded(id)) continue;
      if (this.#damaged.delete(id)) await setAsideDamaged(this.#disk, packName(id));
      else await this.#disk.remove(packName(id));
    }
  }
}

/** Writes an empty file, syncs it and closes it. */
export async function fillPack(
  file: WritableFile,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<Omit<Pack, "id">> {
  let crc = 0;
  try {
    const sync = new GradualSync(file);
    const writes = new AlignedWrites(file, 0, SLICE_BYTES);
    for await (const chunk of chunks) {
      writes.add(chunk);
      crc = crc32(chunk, crc);
      await sync.wrote(chunk.length);
    }
    writes.flush();
    await sync.finish();
    return { length: file.size, crc };
  } finally {
    await file.close();
  }
}

/** What a start has found: the packs that it has verified, and the names of all files. */
export interface FoundPacks {
  readonly sound: Iterable<Pack>;
  readonly names: readonly string[];
}
