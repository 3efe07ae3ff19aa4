/**
 * Snapshots received from peers: assembled from chunks, checked, and kept until they are
 * installed (§7).
 */

import type { Index, SnapshotChunk, SnapshotMeta } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import { DiskError } from "../../ports.ts";
import type { CheckpointTarget } from "../packs/incoming-checkpoint.ts";
import { isSameMeta } from "./image.ts";
import { IncomingSnapshot } from "./incoming-snapshot.ts";

export interface ReceivedOptions extends CheckpointTarget {
  /** Size of the chunks in which a snapshot is read for its check, in bytes. */
  readonly chunkBytes: number;
}

/**
 * The snapshots that a node is receiving or has received. Operations run in the order of the calls.
 */
export class ReceivedSnapshots {
  readonly #options: ReceivedOptions;
  #incoming: IncomingSnapshot | undefined;
  /**
   * Complete and valid snapshots that wait to be installed, oldest first. The next one may be
   * complete before the last is installed (E12). The core limits their number.
   */
  #checked: readonly IncomingSnapshot[] = [];
  #pending: Promise<void> = Promise.resolve();

  constructor(options: ReceivedOptions) {
    this.#options = options;
  }

  /**
   * Stores a chunk. A chunk at offset 0 starts again. A repeated chunk, or one of a snapshot that
   * was already checked, changes nothing (E17). If the disk is full, removes the part received so
   * far, because the next snapshot needs the space (fault:disk-full).
   */
  receive(chunk: SnapshotChunk): Promise<void> {
    return this.inTurn(async () => {
      if (this.checked(chunk.snapshot) !== undefined) return;
      try {
        if (chunk.offset === 0) await this.#begin(chunk.snapshot);
        assert(this.#incoming !== undefined, "snapshots.receive: first chunk is missing");
        await this.#incoming.receive(chunk);
      } catch (error) {
        if (error instanceof DiskError && error.code === "no-space") await this.#drop();
        throw error;
      }
    });
  }

  /** Whether this snapshot was received completely and is undamaged. */
  check(meta: SnapshotMeta): Promise<boolean> {
    return this.inTurn(async () => {
      if (this.checked(meta) !== undefined) return true;
      const incoming = this.#incoming;
      if (incoming === undefined || !isSameMeta(incoming.meta, meta)) return false;
      if (!(await incoming.check(this.#options.chunkBytes))) return false;
      this.#incoming = undefined;
      this.#checked = [...this.#checked, incoming];
      return true;
    });
  }

  /** Removes a checked snapshot. */
  discard(meta: SnapshotMeta): Promise<void> {
    return this.inTurn(() =>
      this.#remove(this.#checked.filter((other) => isSameMeta(other.meta, meta))),
    );
  }

  /** Removes the snapshot that is incomplete or has failed its check, if there is one. */
  dropIncoming(): Promise<void> {
    return this.inTurn(() => this.#drop());
  }

  /** Returns the checked snapshot for `meta`, if there is one. */
  checked(meta: SnapshotMeta): IncomingSnapshot | undefined {
    return this.#checked.find((incoming) => isSameMeta(incoming.meta, meta));
  }

  /** Closes a checked snapshot and forgets it, but leaves its file. */
  release(incoming: IncomingSnapshot): Promise<void> {
    this.#checked = this.#checked.filter((other) => other !== incoming);
    return incoming.close();
  }

  /** Removes checked snapshots older than `index`. */
  forgetBefore(index: Index): Promise<void> {
    return this.#remove(this.#checked.filter((other) => other.meta.index < index));
  }

  /** Runs `work` after all earlier operations. */
  inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#pending.then(work);
    this.#pending = result.then(
      () => undefined,
      () => undefined,
    );
    return result;
  }

  /** Waits for pending operations, then closes the files. */
  async close(): Promise<void> {
    await this.#pending;
    await this.#incoming?.close();
    this.#incoming = undefined;
    for (const incoming of this.#checked) await incoming.close();
    this.#checked = [];
  }

  /** Starts a new snapshot and gives up the one in progress. */
  async #begin(meta: SnapshotMeta): Promise<void> {
    await this.#drop();
    this.#incoming = await IncomingSnapshot.begin(this.#options, meta);
  }

  async #drop(): Promise<void> {
    const incoming = this.#incoming;
    this.#incoming = undefined;
    await incoming?.remove();
  }

  async #remove(obsolete: readonly IncomingSnapshot[]): Promise<void> {
    this.#checked = this.#checked.filter((incoming) => !obsolete.includes(incoming));
    for (const incoming of obsolete) await incoming.remove();
  }
}
