/**
 * Which pack has which version, and which of its rows a checkpoint still needs.
 *
 * The packs have an order. In it the versions from before the compaction come first, and the
 * others follow as they were written. So a start can add the rows one by one.
 */

import type { Address } from "../storage/addresses.ts";
import { Int32List } from "../storage/int32-list.ts";
import { NONE, type Versions } from "../storage/versions.ts";
import type { PackFile } from "./pack-files.ts";
import type { ValuePlace } from "./row-reader.ts";

/** What a row takes in a pack besides its key and value, roughly. */
const ROW_BYTES = 32;

export class PackRows {
  /** Undefined while the versions are only in memory. */
  file: PackFile | undefined;
  /** The version of each row; {@link NONE} once it isn't needed. */
  readonly versions: Int32List = new Int32List();
  /** Of each row: the position of its value in the file, 0 if the row has it, and its checksum. */
  readonly #values = new Int32List();
  neededBytes = 0;
  /** None of its values is left in memory, except those that must stay. */
  isEvicted = false;
  /** No needed row has a later revision. */
  lastRevision = 0;
  /** The row whose value the last attempt to copy this pack couldn't get. */
  lostRow: number | undefined;

  /** A bit for each row, from the lowest of the first byte on. */
  neededBits(): Uint8Array {
    const { versions } = this;
    const bits = new Uint8Array(Math.ceil(versions.length / 8));
    for (let row = 0; row < versions.length; row++) {
      if (versions.get(row) !== NONE) bits[row >>> 3] = (bits[row >>> 3] ?? 0) | (1 << (row & 7));
    }
    return bits;
  }

  /** Call this once for each row, in their order. */
  noteValue({ valueAt, valueCrc }: ValuePlace): void {
    this.#values.push(valueAt);
    this.#values.push(valueCrc | 0);
  }

  /** Undefined unless the row is in a file, and has its value outside. */
  addressOf(row: number, length: number): Address | undefined {
    const { file } = this;
    const at = file === undefined ? 0 : this.#values.get(2 * row);
    return file && at > 0
      ? { file, at, length, crc: this.#values.get(2 * row + 1) >>> 0 }
      : undefined;
  }

  /** `bytes` is the size of its key and value. */
  add(version: number, bytes: number, revision: number): void {
    this.versions.push(version);
    this.neededBytes += bytes + ROW_BYTES;
    this.lastRevision = Math.max(this.lastRevision, revision);
  }
}

export class PackLayout {
  /** In their order, without the open one. */
  packs: readonly PackRows[] = [];
  /** What the revisions up to here have overwritten or deleted has left memory, if it could. */
  evictedTo = 0;
  readonly #versions: Versions;
  readonly #byNumber = new Map<number, PackRows>();
  /** Two numbers for each version: that of its pack or {@link NONE}, and its row in that pack. */
  readonly #places = new Int32List();
  #nextNumber = 0;
  /** Gets the new versions. */
  #open: PackRows;
  #openNumber: number;

  constructor(versions: Versions) {
    this.#versions = versions;
    // V8 would treat fields with initializers as constants, and recompile after the first `seal`.
    this.#open = new PackRows();
    this.#openNumber = this.#register(this.#open);
  }

  /** The size of the pack files, garbage included. */
  get fileBytes(): number {
    return this.packs.reduce((sum, { file }) => sum + (file?.length ?? 0), 0);
  }

  add(
    version: number,
    bytes: number = pairBytes(version, this.#versions),
    revision: number = this.#versions.modRevision(version),
  ): void {
    this.#place(version, this.#openNumber, this.#open.versions.length);
    this.#open.add(version, bytes, revision);
  }

  /** Adds a row that isn't needed. */
  skip(): void {
    this.#open.versions.push(NONE);
    this.#open.noteValue({ valueAt: 0, valueCrc: 0 });
  }

  /** While a pack is restored: where the value of the version that was added last is. */
  noteValue(place: ValuePlace): void {
    this.#open.noteValue(place);
  }

  /** Undefined if the version is in no file, or its value is part of its row. */
  addressOf(version: number): Address | undefined {
    const pack = this.#packOf(version);
    return pack?.addressOf(this.#rowOf(version), this.#versions.valueLength(version));
  }

  /** A checkpoint couldn't get the value of this version. */
  noteLost(version: number): void {
    const pack = this.#packOf(version);
    if (pack !== undefined) pack.lostRow = this.#rowOf(version);
  }

  /** Ends the open pack. Without `file`, its versions have yet to be written. */
  seal(file?: PackFile): void {
    this.#open.file = file;
    this.packs = [...this.packs, this.#open];
    this.#open = new PackRows();
    this.#openNumber = this.#register(this.#open);
  }

  /** No later checkpoint needs this version. May be called again, until the version is removed. */
  drop(version: number): void {
    const pack = this.#packOf(version);
    if (pack === undefined) return;
    pack.versions.set(this.#rowOf(version), NONE);
    pack.neededBytes -= pairBytes(version, this.#versions) + ROW_BYTES;
    this.#places.set(2 * version, NONE);
  }

  /**
   * Moves the versions to these packs, which have all that are needed. Pauses with each `yield`.
   * Until the end, no version may be dropped.
   */
  *replace(packs: readonly PackRows[]): Generator<undefined, void> {
    const [before, after] = [new Set(this.packs), new Set(packs)];
    for (const pack of packs) {
      if (before.has(pack)) continue;
      const { versions } = pack;
      const number = this.#register(pack);
      for (let row = 0; row < versions.length; row++) this.#move(versions.get(row), number, row);
      yield;
    }
    for (const [number, pack] of this.#byNumber) {
      if (before.has(pack) && !after.has(pack)) this.#byNumber.delete(number);
    }
    this.packs = packs;
  }

  /** A value that is on disk lets go of its old pack. */
  #move(version: number, pack: number, row: number): void {
    this.#place(version, pack, row);
    const address = this.#versions.isOnDisk(version) ? this.addressOf(version) : undefined;
    if (address !== undefined) this.#versions.moveToDisk(version, address);
  }

  #register(pack: PackRows): number {
    this.#byNumber.set(this.#nextNumber, pack);
    return this.#nextNumber++;
  }

  #place(version: number, pack: number, row: number): void {
    while (this.#places.length <= 2 * version + 1) this.#places.push(NONE);
    this.#places.set(2 * version, pack);
    this.#places.set(2 * version + 1, row);
  }

  #packOf(version: number): PackRows | undefined {
    const isKnown = 2 * version < this.#places.length;
    return isKnown ? this.#byNumber.get(this.#places.get(2 * version)) : undefined;
  }

  #rowOf(version: number): number {
    return this.#places.get(2 * version + 1);
  }
}

/** The versions of the rows that are needed, in their order. */
export function* neededIn(packs: readonly PackRows[]): Generator<number, void> {
  for (const { versions } of packs) {
    for (let row = 0; row < versions.length; row++) {
      if (versions.get(row) !== NONE) yield versions.get(row);
    }
  }
}

/** The size of the key and the value. */
export function pairBytes(version: number, versions: Versions): number {
  const { keyLength, valueLength } = versions.place(version);
  return keyLength + valueLength;
}
