/**
 * The addresses of the values that have left memory. Each keeps its pack on disk, also after the
 * last checkpoint with that pack is gone: a watch that lags may still read the value (cache-2).
 */

import { assert } from "../assert.ts";
import type { PackFile, PackSource } from "../packs/pack-files.ts";
import type { StoredAddress } from "./slabs.ts";

/** Where a value is in a pack. */
export interface Address {
  readonly file: PackFile;
  readonly at: number;
  readonly length: number;
  readonly crc: number;
}

interface UsedPack {
  readonly file: PackFile;
  readonly number: number;
  readonly release: () => void;
  values: number;
}

export class Addresses {
  /** The size of the values that have one. */
  bytes = 0;
  #source: Pick<PackSource, "keep"> | undefined;
  readonly #byId = new Map<number, UsedPack>();
  readonly #byNumber = new Map<number, UsedPack>();
  /** The pack of the last address. Ids are large numbers, which a map finds slowly. */
  #last: UsedPack | undefined;
  #nextNumber = 0;

  constructor(source: Pick<PackSource, "keep"> | undefined) {
    this.#source = source;
  }

  /** Returns what an item stores. */
  add({ file, at, length, crc }: Address): StoredAddress {
    const pack = this.#last?.file === file ? this.#last : this.#byId.get(file.id);
    this.#last = pack ?? this.#use(file);
    this.#last.values++;
    this.bytes += length;
    return { pack: this.#last.number, at, crc: crc | 0 };
  }

  decode({ pack, at, crc }: StoredAddress, length: number): Address {
    return { file: this.#packOf(pack).file, at: at >>> 0, length, crc: crc >>> 0 };
  }

  remove(stored: StoredAddress, length: number): void {
    const pack = this.#packOf(stored.pack);
    this.bytes -= length;
    if (--pack.values > 0) return;
    this.#last = undefined;
    this.#byId.delete(pack.file.id);
    this.#byNumber.delete(pack.number);
    pack.release();
  }

  /** Keeps a pack for a read, which may outlast its version. Returns what ends that. */
  keep(file: PackFile): () => void {
    return this.#source?.keep(file) ?? (() => {});
  }

  /** A snapshot has replaced these versions, so they keep no pack any more. */
  close(): void {
    this.#source = undefined;
    for (const { release } of this.#byId.values()) release();
  }

  #use(file: PackFile): UsedPack {
    const pack = { file, number: this.#nextNumber++, release: this.keep(file), values: 0 };
    this.#byId.set(file.id, pack);
    this.#byNumber.set(pack.number, pack);
    return pack;
  }

  #packOf(number: number): UsedPack {
    const pack = this.#byNumber.get(number);
    assert(pack !== undefined, "addresses: a value is in an unknown pack");
    return pack;
  }
}
