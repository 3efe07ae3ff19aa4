/**
 * The addresses of the values that have left memory. Each keeps its pack on disk, also after the
 * last checkpoint with that pack is gone: a watch that lags may still read the value (cache-2).
 */

import { assert } from "../assert.ts";
import type { PackFile, PackSource } from "../packs/pack-files.ts";
import { ADDRESS_BYTES } from "./slabs.ts";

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

/** Items have an address as three words: the number of the pack, the position and the checksum. */
const WORDS = new Uint32Array(ADDRESS_BYTES / 4);
const BYTES = new Uint8Array(WORDS.buffer);

export class Addresses {
  /** The size of the values that have one. */
  bytes = 0;
  #source: Pick<PackSource, "keep"> | undefined;
  readonly #byId = new Map<number, UsedPack>();
  readonly #byNumber = new Map<number, UsedPack>();
  #nextNumber = 0;

  constructor(source: Pick<PackSource, "keep"> | undefined) {
    this.#source = source;
  }

  /** Returns the bytes for an item. They are valid until the next call of any method. */
  add({ file, at, length, crc }: Address): Uint8Array {
    const pack = this.#byId.get(file.id) ?? this.#use(file);
    pack.values++;
    this.bytes += length;
    [WORDS[0], WORDS[1], WORDS[2]] = [pack.number, at, crc];
    return BYTES;
  }

  decode(encoded: Uint8Array, length: number): Address {
    const { file } = this.#packOf(encoded);
    return { file, at: WORDS[1] as number, length, crc: WORDS[2] as number };
  }

  remove(encoded: Uint8Array, length: number): void {
    const pack = this.#packOf(encoded);
    this.bytes -= length;
    if (--pack.values > 0) return;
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

  #packOf(encoded: Uint8Array): UsedPack {
    BYTES.set(encoded);
    const pack = this.#byNumber.get(WORDS[0] as number);
    assert(pack !== undefined, "addresses: a value is in an unknown pack");
    return pack;
  }
}
