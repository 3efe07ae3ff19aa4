/**
 * Reads installed snapshots, for the state machine, for peers and for backups. Each read looks its
 * snapshot up when it begins, because a snapshot can be removed or found damaged at any time.
 * The methods of `SnapshotStore` with the same names say which errors callers get.
 */

import type { Index } from "@holdfast/raft";
import { maybe } from "../../maybe.ts";
import type { Disk } from "../../ports.ts";
import { openImage, streamImage, streamWithoutPacks } from "../packs/checkpoint.ts";
import type { PackReader } from "../packs/pack-reader.ts";
import type { PackStore } from "../packs/pack-store.ts";
import { SnapshotMissingError } from "../store-errors.ts";
import { type ClusterIdentity, readImageHeader } from "./image.ts";
import type { KeptSnapshots } from "./kept-snapshots.ts";
import { type Chunk, readChunk } from "./read-chunk.ts";
import type { HeldSnapshot } from "./stored.ts";

interface ReadOptions {
  readonly identity: ClusterIdentity;
  readonly chunkBytes: number;
}

export class SnapshotReads {
  readonly #disk: Disk;
  readonly #options: ReadOptions;
  readonly #kept: KeptSnapshots;
  readonly #packs: PackStore;
  readonly #packReader: PackReader;

  constructor(
    disk: Disk,
    options: ReadOptions,
    kept: KeptSnapshots,
    packs: PackStore,
    packReader: PackReader,
  ) {
    this.#disk = disk;
    this.#options = options;
    this.#kept = kept;
    this.#packs = packs;
    this.#packReader = packReader;
  }

  /** Yields the state machine's bytes, with those in packs. */
  async *stream(index: Index, areViews = false): AsyncGenerator<Uint8Array, void, undefined> {
    const stored = this.#kept.find(index);
    if (stored === undefined) throw new SnapshotMissingError(index);
    yield* streamImage(
      this.#disk,
      stored.name,
      { ...this.#options, patched: stored.patched },
      areViews,
    );
  }

  /** Like `stream`, but leaves out the packs if the state machine reads their values later. */
  async *streamToMachine(index: Index, areViews: boolean): AsyncGenerator<Uint8Array, void> {
    const { name = "", table, hasUnreadValues } = this.#kept.find(index) ?? {};
    if (table === undefined || hasUnreadValues !== true) return yield* this.stream(index, areViews);
    this.#packReader.areSkipped = true;
    try {
      yield* streamWithoutPacks(this.#disk, name, table);
    } finally {
      this.#packReader.areSkipped = false;
    }
  }

  /** Yields the file as a peer would get it. */
  async *file(index: Index): AsyncGenerator<Uint8Array, void, undefined> {
    for (let offset = 0, isDone = false; !isDone; ) {
      const chunk = await this.chunk(index, offset);
      if (chunk === undefined) throw new SnapshotMissingError(index);
      yield chunk.data;
      offset += chunk.data.length;
      isDone = chunk.done;
    }
  }

  /** Keeps the newest snapshot on disk until the result is released. */
  holdNewest(): HeldSnapshot {
    const index = this.#kept.newest()?.index ?? 0;
    const held: HeldSnapshot = {
      index,
      header: async () => {
        const stored = this.#kept.find(index);
        if (stored === undefined) throw new SnapshotMissingError(index);
        const file = await openImage(this.#disk, stored);
        return await readImageHeader(file, this.#options.identity).finally(() => file.close());
      },
      payload: () => this.stream(index),
      file: () => this.file(index),
      release: () => void this.#kept.held.delete(held),
    };
    this.#kept.held.add(held);
    return held;
  }

  /** Reads a chunk of the file. Undefined if the snapshot is gone or can't be read. */
  async chunk(
    index: Index,
    offset: number,
    announcesPacks = false,
    into?: Uint8Array,
  ): Promise<Chunk | undefined> {
    const stored = this.#kept.find(index);
    if (stored === undefined || !this.#packs.areSoundIn(stored)) return undefined;
    const chunkBytes = maybe?.("snapshots: send a piece of one byte")
      ? 1
      : (into?.length ?? this.#options.chunkBytes);
    return await readChunk(this.#packReader, stored, { offset, chunkBytes, announcesPacks, into });
  }
}
