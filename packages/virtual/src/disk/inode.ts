/**
 * The content of one simulated file, independent of its names: what readers see (the page cache),
 * and what survives a power loss (the device).
 */

import { SectorRanges } from "./ranges.ts";
import { FileView, NOTHING } from "./view.ts";

/** A sector reaches the device completely or not at all. */
export const SECTOR_BYTES = 512;

/**
 * Which unsynced data survives a power loss: nothing, everything, or a random choice of sectors.
 */
export type Keep = "none" | "all" | "some";

/**
 * What readers see after a failed sync. `keeps`: the new bytes, in pages marked clean, as on ext4
 * and xfs. `reverts`: the old bytes from the device, as on btrfs.
 */
export type AfterFailedSync = "keeps" | "reverts";

/** The latest write, so that a crash can undo or tear it. */
interface LastWrite {
  readonly position: number;
  readonly length: number;
  /** The previous content of the range (the rest was zeros) and the previous length of the file. */
  readonly before: Uint8Array;
  readonly sizeBefore: number;
}

/** The state of a file at the start of a sync: what the sync will make durable. */
export interface SyncPoint {
  readonly size: number;
  readonly sectors: SectorRanges;
  /**
   * The content of each run of `sectors`. Set only if the page cache changes there during the sync.
   */
  saved: readonly Uint8Array[] | undefined;
}

export class Inode {
  /** Stays the same through renames and crashes. */
  readonly id: number;
  /** Only zeros after its end. */
  #cache: FileView = new FileView();
  /** A failed sync may have left bytes after its end. */
  #stored: FileView = new FileView();
  /** Sectors that differ from the device and that no pending sync covers. */
  #dirty: SectorRanges = new SectorRanges();
  /** Pending syncs, oldest first. */
  #syncing: SyncPoint[] = [];
  #last: LastWrite | undefined;

  constructor(id: number) {
    this.id = id;
  }

  get size(): number {
    return this.#cache.size;
  }

  /** Length of the latest write if no sync has covered it, else 0. */
  get unsyncedWriteBytes(): number {
    return this.#last === undefined ? 0 : this.#last.length;
  }

  /** The content of the device: a view, valid until the next change. */
  stored(): Uint8Array {
    return this.#stored.part(0, this.#stored.size);
  }

  read(position: number, length: number): Uint8Array {
    return this.#cache.slice(position, position + length);
  }

  write(position: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const end = position + bytes.length;
    const sizeBefore = this.size;
    this.#markDirty(Math.min(position, sizeBefore), end);
    const before = this.#cache.sliceTrimmed(position, end);
    this.#last = { position, length: bytes.length, before, sizeBefore };
    this.#cache.put(position, bytes);
    this.#cache.extend(end);
  }

  truncate(size: number): void {
    this.#last = undefined;
    const before = this.size;
    if (size > before) {
      this.#markDirty(before, size);
    } else if (size < before) {
      this.#saveSyncing(Math.floor(size / SECTOR_BYTES), Number.POSITIVE_INFINITY);
      this.#dirty.cutAt(Math.ceil(size / SECTOR_BYTES));
      if (size % SECTOR_BYTES > 0) this.#markDirty(size - 1, size);
    }
    this.#cache.resize(size);
  }

  /** Captures what a sync that starts now will make durable. */
  beginSync(): SyncPoint {
    const point: SyncPoint = { size: this.size, sectors: this.#dirty, saved: undefined };
    this.#dirty = new SectorRanges();
    this.#syncing.push(point);
    return point;
  }

  endSync(point: SyncPoint): void {
    const at = this.#syncing.indexOf(point);
    // If a later sync has ended first, it has included this one: there is nothing left to do.
    for (const earlier of this.#syncing.splice(0, at + 1)) this.#store(earlier);
    if (this.#dirty.isEmpty && this.#syncing.length === 0) this.#last = undefined;
  }

  /**
   * Fails a sync. Its sectors no longer count as dirty, so a later sync succeeds without writing
   * them. With `keeps`, any part of them may have reached the device.
   */
  failSync(point: SyncPoint, after: AfterFailedSync, random: () => number): void {
    const at = this.#syncing.indexOf(point);
    if (at >= 0) this.#syncing.splice(at, 1);
    this.#last = undefined;
    if (at < 0) return;
    if (after === "keeps") this.#keepAfterFailure(point, random);
    else this.#revert(point);
  }

  /**
   * The file after a power loss. `torn`: exactly this many bytes of the latest unsynced
   * write survive.
   */
  afterPowerLoss(keep: Keep, random: () => number, torn: number | undefined): Inode {
    const last = torn === undefined ? undefined : this.#last;
    if (last !== undefined && torn !== undefined)
      return this.#afterTornWrite(last, torn, keep, random);
    const after = new Inode(this.id);
    after.#stored = this.#stored.copy();
    if (keep !== "none") {
      const waiting = { size: this.size, sectors: this.#dirty, saved: undefined };
      for (const point of [...this.#syncing, waiting]) this.#keepPart(after, point, keep, random);
    }
    after.#resetToStored(sizeAfter(keep, this.#stored.size, this.size, random));
    return after;
  }

  /** The file after the process dies: nothing is lost, and nothing becomes more durable. */
  afterKill(): Inode {
    const after = new Inode(this.id);
    after.#cache = this.#cache.copy();
    after.#stored = this.#stored.copy();
    after.#dirty = this.#unsynced();
    after.#last = this.#last;
    return after;
  }

  /** Flips one bit silently, in both views. */
  flipBit(offset: number, bit: number): void {
    for (const view of [this.#cache, this.#stored]) {
      const byte = view.part(offset, offset + 1)[0];
      if (byte !== undefined) view.put(offset, Uint8Array.of(byte ^ (1 << bit)));
    }
  }

  /** Overwrites bytes silently, in both views, without extending either. */
  overwrite(offset: number, bytes: Uint8Array): void {
    for (const view of [this.#cache, this.#stored]) {
      view.put(offset, bytes.subarray(0, Math.max(0, view.size - offset)));
    }
  }

  /** Truncates both views silently. */
  cut(size: number): void {
    this.truncate(Math.min(size, this.size));
    this.#stored.resize(Math.min(size, this.#stored.size));
  }

  #afterTornWrite(last: LastWrite, torn: number, keep: Keep, random: () => number): Inode {
    const { position, length } = last;
    const part = this.#cache.slice(position, position + Math.min(torn, length));
    const before = this.afterKill();
    before.#cache.resize(last.sizeBefore);
    before.#cache.putPadded(position, last.before, position + length);
    before.#last = undefined;
    const after = before.afterPowerLoss(keep, random, undefined);
    const size = part.length === 0 ? after.size : Math.max(after.size, position + part.length);
    after.#stored.put(position, part);
    after.#resetToStored(size);
    return after;
  }

  /** All sectors that a crash could revert. */
  #unsynced(): SectorRanges {
    const all = this.#dirty.copy();
    for (const { sectors } of this.#syncing) {
      for (let run = 0; run < sectors.count; run += 1)
        all.add(sectors.startOf(run), sectors.endOf(run));
    }
    all.cutAt(Math.ceil(this.size / SECTOR_BYTES));
    return all;
  }

  /** Marks the sectors of [from, end) as different from the device. */
  #markDirty(from: number, end: number): void {
    if (end <= from) return;
    const start = Math.floor(from / SECTOR_BYTES);
    const after = Math.ceil(end / SECTOR_BYTES);
    this.#saveSyncing(start, after);
    this.#dirty.add(start, after);
  }

  /** Saves what pending syncs cover before the page cache changes in these sectors. */
  #saveSyncing(start: number, end: number): void {
    for (const point of this.#syncing) {
      if (point.saved === undefined && point.sectors.overlaps(start, end)) {
        point.saved = this.#contentsOf(point);
      }
    }
  }

  #contentsOf({ sectors, size }: SyncPoint): readonly Uint8Array[] {
    const contents: Uint8Array[] = [];
    for (let run = 0; run < sectors.count; run += 1) {
      const end = Math.min(sectors.endOf(run) * SECTOR_BYTES, size);
      contents.push(this.#cache.slice(sectors.startOf(run) * SECTOR_BYTES, end));
    }
    return contents;
  }

  /** Writes everything that `point` covers to the device. */
  #store(point: SyncPoint): void {
    const { sectors, size, saved } = point;
    for (let run = 0; run < sectors.count; run += 1) {
      const start = sectors.startOf(run) * SECTOR_BYTES;
      const end = Math.min(sectors.endOf(run) * SECTOR_BYTES, size);
      this.#stored.putPadded(start, saved?.[run] ?? this.#cache.trimmed(start, end), end);
    }
    this.#stored.resize(size);
  }

  #keepAfterFailure(point: SyncPoint, random: () => number): void {
    this.#eachSector(point, (sector, content) => {
      if (random() < 0.5) this.#stored.put(sector * SECTOR_BYTES, content);
    });
    if (random() < 0.5) this.#stored.extend(point.size);
  }

  /** Restores the old content of the sectors of a failed sync, except those written since. */
  #revert({ sectors }: SyncPoint): void {
    for (let run = 0; run < sectors.count; run += 1) {
      for (let sector = sectors.startOf(run); sector < sectors.endOf(run); sector += 1) {
        if (!this.#isPending(sector)) this.#revertSector(sector);
      }
    }
    if (!this.#dirty.isEmpty || this.#syncing.length > 0) return;
    const before = this.size;
    this.#cache.resize(this.#stored.size);
    this.#cache.put(before, this.#stored.part(before, this.#stored.size));
  }

  #revertSector(sector: number): void {
    const start = sector * SECTOR_BYTES;
    const end = Math.min(start + SECTOR_BYTES, this.size);
    if (start >= end) return;
    this.#cache.put(start, new Uint8Array(end - start));
    this.#cache.put(start, this.#stored.part(start, end));
  }

  /** Whether the sector was written after the failed sync began. */
  #isPending(sector: number): boolean {
    return this.#dirty.has(sector) || this.#syncing.some(({ sectors }) => sectors.has(sector));
  }

  /**
   * Writes all or some sectors of `point` to the device of `after`, the file after the power loss.
   */
  #keepPart(after: Inode, point: SyncPoint, keep: Keep, random: () => number): void {
    this.#eachSector(point, (sector, content) => {
      const start = sector * SECTOR_BYTES;
      if (keep === "all" || random() < 0.5) after.#stored.put(start, content);
      else if (start >= this.#stored.size && random() < 0.25) {
        after.#stored.put(start, noise(random));
      }
    });
  }

  #eachSector(point: SyncPoint, visit: (sector: number, content: Uint8Array) => void): void {
    const contents = point.saved ?? this.#contentsOf(point);
    for (let run = 0; run < point.sectors.count; run += 1) {
      const start = point.sectors.startOf(run);
      const content = contents[run] ?? NOTHING;
      for (let at = 0; at < content.length; at += SECTOR_BYTES) {
        visit(start + at / SECTOR_BYTES, content.subarray(at, at + SECTOR_BYTES));
      }
    }
  }

  /** Makes both views the first `size` bytes of the device. */
  #resetToStored(size: number): void {
    this.#stored.extend(size);
    this.#stored.resize(size);
    this.#cache = this.#stored.copy();
    this.#dirty = new SectorRanges();
  }
}

function sizeAfter(keep: Keep, old: number, now: number, random: () => number): number {
  if (keep === "none") return old;
  if (keep === "all") return now;
  const draw = random();
  if (draw < 0.4) return old;
  if (draw < 0.8) return now;
  return Math.min(old, now) + Math.floor(random() * (Math.abs(now - old) + 1));
}

function noise(random: () => number): Uint8Array {
  const bytes = new Uint8Array(SECTOR_BYTES);
  for (let i = 0; i < bytes.length; i += 1) bytes[i] = Math.floor(random() * 256);
  return bytes;
}
