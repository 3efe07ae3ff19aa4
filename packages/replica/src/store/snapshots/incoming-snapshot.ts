/** A snapshot that is received from a peer in chunks (§7, Fig. 13). */

import type { SnapshotChunk, SnapshotMeta } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import { StoreIdentityError } from "../../basics/identity-errors.ts";
import { type DiskFile, isFull } from "../../ports.ts";
import {
  type CheckpointTarget,
  IncomingCheckpoint,
  isPreamble,
} from "../packs/incoming-checkpoint.ts";
import type { PackTable } from "../packs/pack-table.ts";
import { SnapshotDamagedError, StoreVersionError } from "../store-errors.ts";
import { incomingName } from "./file-names.ts";
import { GradualSync } from "./gradual-sync.ts";
import { isSameMeta, verifyImage } from "./image.ts";

export class IncomingSnapshot {
  readonly meta: SnapshotMeta;
  /** The bytes that have arrived. */
  size = 0;
  /** The length of its image, once it has passed its check. */
  bytes = 0;
  /** See `ClusterIdentity`. Known once it has passed its check. */
  format: number | undefined;
  readonly #target: CheckpointTarget;
  readonly #file: DiskFile;
  readonly #sync: GradualSync;
  /** Set if the peer has announced its packs. */
  #checkpoint: IncomingCheckpoint | undefined;

  private constructor(target: CheckpointTarget, meta: SnapshotMeta, file: DiskFile) {
    this.meta = meta;
    this.#target = target;
    this.#file = file;
    this.#sync = new GradualSync(file);
  }

  static async begin(target: CheckpointTarget, meta: SnapshotMeta): Promise<IncomingSnapshot> {
    return new IncomingSnapshot(target, meta, await target.disk.create(incomingName(meta.index)));
  }

  get name(): string {
    return this.#file.name;
  }

  /** Only a checkpoint has one, once it is complete. */
  get table(): PackTable | undefined {
    return this.#checkpoint?.table;
  }

  /** Writes a chunk. A repeated chunk changes nothing (E17). */
  async receive(chunk: SnapshotChunk): Promise<void> {
    assert(isSameMeta(chunk.snapshot, this.meta), "snapshots.receive: chunk of another snapshot");
    assert(chunk.offset <= this.size, "snapshots.receive: gap");
    if (chunk.offset + chunk.data.length <= this.size) return;
    const [at, data] = [this.size, chunk.data.subarray(this.size - chunk.offset)];
    if (at === 0 && isPreamble(data)) {
      this.#checkpoint = new IncomingCheckpoint(this.#target, this.meta, this.#file);
    }
    if (this.#checkpoint === undefined) this.#file.write(at, data);
    this.size += data.length;
    await (this.#checkpoint?.add(data) ?? this.#sync.wrote(data.length));
  }

  /**
   * Whether the file is complete, undamaged, and the snapshot that the chunks named.
   * Packs aren't read again: their checksums were computed as they arrived. A sound snapshot of a
   * new cluster format raises the directory's version here, before it is installed (formats-2).
   */
  async check(chunkBytes: number): Promise<boolean> {
    try {
      const header = await verifyImage(this.#file, this.#target.identity, chunkBytes);
      const isWhole = this.#checkpoint?.matches(header) ?? !header.hasPacks;
      this.bytes = header.end + (this.table ?? header).payloadBytes;
      if (!isWhole || !isSameMeta(header.meta, this.meta)) return false;
      this.format = header.format;
      if (header.format !== undefined) await this.#target.packOwner?.allowFormat(header.format);
      return true;
    } catch (error) {
      // After a failed check, the leader sends the snapshot again. There may be space by then.
      if (isContentError(error) || isFull(error)) return false;
      throw error;
    }
  }

  async sync(): Promise<void> {
    await this.#sync.finish();
  }

  async close(): Promise<void> {
    await this.#checkpoint?.close();
    await this.#file.close();
  }

  /** Closes it, and removes its files. */
  async remove(): Promise<void> {
    await this.close();
    await this.#checkpoint?.removePacks();
    await this.#target.disk.remove(this.name);
  }
}

/** True for errors about the content of a file; false for errors of the disk. */
export function isContentError(error: unknown): error is Error {
  return (
    error instanceof SnapshotDamagedError ||
    error instanceof StoreVersionError ||
    error instanceof StoreIdentityError
  );
}
