/** Reads parts of packs for the state machine, and reports the damage that this finds. */

import { type Disk, DiskError, type DiskFile } from "../../ports.ts";
import { SnapshotDamagedError } from "../store-errors.ts";
import type { ImageDisk } from "./checkpoint.ts";
import { type Pack, type PackSource, type PackSpan, packIdOf, packName } from "./pack.ts";
import type { PackStore } from "./pack-store.ts";

/** While this empty file exists, a start reads every byte of all packs. */
export const VERIFY_NAME = "verify-packs";
/** Packs that are open between reads, by default. Opening one takes as long as three reads. */
const OPEN_MAX = 64;

interface OpenPack {
  readonly file: Promise<DiskFile>;
  reads: number;
  /** The last read closes the file. */
  isDropped: boolean;
}

export class PackReader implements PackSource {
  areSkipped = false;
  willVerify = false;
  readonly #disk: Disk;
  readonly #packs: PackStore;
  /** By id, the least recently used first. */
  readonly #open = new Map<number, OpenPack>();
  /** Damage that was found before the replica could do something about it. */
  readonly #unreported = new Map<number, readonly [Pack, Error]>();
  #onDamage: ((pack: Pack, error: Error) => void) | undefined;
  /** An earlier process may have left `VERIFY_NAME`, too. */
  #mayVerify = true;
  #isClosed = false;

  constructor(disk: Disk, packs: PackStore) {
    this.#disk = disk;
    this.#packs = packs;
    // The space of an open file isn't freed.
    packs.beforeRemoval = (id) => this.#drop(id);
  }

  /** `listener` gets each pack that counts as sound and is found damaged, also before this call. */
  onDamage(listener: (pack: Pack, error: Error) => void): void {
    this.#onDamage = listener;
    for (const [pack, error] of this.#unreported.values()) this.#report(pack, error);
    this.#unreported.clear();
  }

  has(pack: Pack): boolean {
    return this.#packs.isSound(pack);
  }

  keep(pack: Pack): () => void {
    return this.#packs.keep(pack);
  }

  adopt(pack: Pack, chunks: AsyncIterator<Uint8Array>): Promise<void> {
    return this.#packs.adopt(pack, chunks, () => this.#isClosed);
  }

  async read(pack: Pack, position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    if (this.#isClosed) throw new DiskError("closed", "The packs are closed");
    const open = this.#use(pack.id);
    try {
      return await (await open.file).read(position, length, into);
    } catch (error) {
      if (this.#open.get(pack.id) === open) void this.#drop(pack.id);
      // Other errors, such as too many open files, say nothing about this file.
      const code = error instanceof DiskError ? error.code : undefined;
      if (code === "io" || code === "not-found") this.#report(pack, error as Error);
      throw error;
    } finally {
      this.#release(open);
    }
  }

  async readMany(spans: readonly PackSpan[]): Promise<Uint8Array | undefined> {
    if (this.#disk.readMany === undefined) return undefined;
    const openMax = this.#disk.idleFilesMax ?? OPEN_MAX;
    const used: OpenPack[] = [];
    const files = new Map<number, DiskFile>();
    try {
      for (const id of new Set(spans.map(({ file }) => file.id))) {
        if (this.#isClosed || used.length >= openMax) break;
        const open = this.#use(id);
        used.push(open);
        const file = await open.file.catch(() => void this.#drop(id));
        if (file === undefined) break;
        files.set(id, file);
      }
      const opened = spans.filter(({ file }) => files.has(file.id));
      return await this.#disk.readMany(
        opened.map(({ file, at, end }) => ({ file: files.get(file.id) as DiskFile, at, end })),
      );
    } finally {
      for (const open of used) this.#release(open);
    }
  }

  /** Reads an image through the open packs, because a transfer opens the image for each chunk. */
  imageDisk(packs: readonly Pack[]): ImageDisk {
    const open: ImageDisk["open"] = async (name) => {
      const id = packIdOf(name);
      const pack = packs.find((one) => one.id === id);
      if (pack === undefined) return await this.#disk.open(name);
      const read: DiskFile["read"] = (at, length, into) => this.read(pack, at, length, into);
      return { name, size: pack.length, read, close: async () => {} };
    };
    return { open };
  }

  reportDamage(pack: Pack, why: string): void {
    this.#report(pack, new SnapshotDamagedError(packName(pack.id), why));
  }

  async verifyAtNextStart(): Promise<void> {
    try {
      if (this.#isClosed) return;
      this.#mayVerify = true;
      await (await this.#disk.create(VERIFY_NAME)).close();
      await this.#disk.syncDirectory();
      this.willVerify = true;
    } catch {
      // The next start then meets the same command, and tries this again.
    }
  }

  /** Otherwise the next start would give up all data for a value that is damaged much later. */
  async cancelVerification(): Promise<void> {
    if (this.#isClosed || !this.#mayVerify) return;
    this.#mayVerify = false;
    this.willVerify = false;
    // Mostly there is no such file.
    await this.#disk.remove(VERIFY_NAME).catch(() => {});
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#open.keys()].map((id) => this.#drop(id)));
  }

  #report(pack: Pack, error: Error): void {
    if (this.#isClosed || !this.#packs.isSound(pack)) return;
    if (this.#onDamage === undefined) this.#unreported.set(pack.id, [pack, error]);
    else this.#onDamage(pack, error);
  }

  #use(id: number): OpenPack {
    const open = this.#open.get(id) ?? {
      file: this.#disk.open(packName(id)),
      reads: 0,
      isDropped: false,
    };
    open.reads++;
    this.#open.delete(id);
    this.#open.set(id, open);
    return open;
  }

  #release(open: OpenPack): void {
    open.reads--;
    void closeIfDropped(open);
    const openMax = this.#disk.idleFilesMax ?? OPEN_MAX;
    while (this.#open.size > openMax) void this.#drop(this.#open.keys().next().value as number);
  }

  async #drop(id: number): Promise<void> {
    const open = this.#open.get(id);
    if (open === undefined) return;
    this.#open.delete(id);
    open.isDropped = true;
    await closeIfDropped(open);
  }
}

/** Nothing was written to the file, so an error doesn't matter. */
async function closeIfDropped({ file, reads, isDropped }: OpenPack): Promise<void> {
  if (isDropped && reads === 0) await file.then((open) => open.close()).catch(() => {});
}
