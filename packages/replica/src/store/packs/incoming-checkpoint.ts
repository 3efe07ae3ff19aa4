/**
 * Stores the snapshot of a peer as a checkpoint while it arrives, so that each pack is written
 * once, and a large store is restored from its rows alone (packs-7).
 *
 * For that, the peer sends the table of its packs in place of the image's header. The packs get
 * temporary names here until the snapshot is installed. Layout: docs/internals/wire-format.md.
 */

import type { SnapshotMeta } from "@holdfast/raft";
import { ByteReader } from "../../bytes/byte-reader.ts";
import { ByteWriter } from "../../bytes/byte-writer.ts";
import type { Disk, DiskFile } from "../../ports.ts";
import { incomingPackName } from "../snapshots/file-names.ts";
import { type ClusterIdentity, type ImageHeader, writeImage } from "../snapshots/image.ts";
import { SectionReader } from "../snapshots/sections.ts";
import { SnapshotDamagedError } from "../store-errors.ts";
import type { Piece } from "./pack.ts";
import { fillPack, type PackOwner, type PackStore } from "./pack-store.ts";
import { decodeTable, encodeTable, type PackTable } from "./pack-table.ts";

/** An image begins with another letter, so the first byte of a transfer tells them apart. */
const MAGIC = "PACK";
/** These take the place of `MAGIC` if the header that is left out is of a recorded format. */
const FORMAT_BY_MAGIC: ReadonlyMap<string, number> = new Map([
  ["PAC7", 7],
  ["PAC8", 8],
]);
const TABLE_AT = MAGIC.length + 4;
/** Enough for a store of many terabytes. */
const TABLE_BYTES_MAX = 16 << 20;

export interface CheckpointTarget {
  readonly disk: Disk;
  readonly packs: PackStore;
  readonly identity: ClusterIdentity;
  readonly packOwner?: PackOwner;
}

/** What a sender puts before the payload of an image. */
export function encodePreamble(table: PackTable, format?: number): Uint8Array {
  const encoded = encodeTable(table);
  const writer = new ByteWriter(TABLE_AT + encoded.length);
  writer.ascii(format === undefined ? MAGIC : `PAC${format}`);
  writer.u32(encoded.length);
  writer.raw(encoded);
  return writer.take();
}

export function isPreamble(start: Uint8Array): boolean {
  return start[0] === MAGIC.charCodeAt(0);
}

/** About the length of the transfer that begins with this preamble. Nothing is checked. */
export function announcedBytes(start: Uint8Array): number | undefined {
  const reader = new ByteReader(start, TABLE_AT);
  const payloadBytes = reader.count();
  return reader.ok ? payloadBytes : undefined;
}

export class IncomingCheckpoint {
  /** That of the written file, once it is complete. Undefined if that is a plain image. */
  table: PackTable | undefined;
  readonly #target: CheckpointTarget;
  readonly #meta: SnapshotMeta;
  /** The checksum of the whole payload that the peer has announced, once all has been written. */
  #payloadCrc: number | undefined;
  /** Ends when the last byte is synced, or the bytes turn out to be invalid. */
  readonly #written: Promise<void>;
  readonly #names: string[] = [];
  readonly #releases: (() => void)[] = [];
  /** Passes the next chunk to the writer, or the end. */
  #deliver: (chunk: Uint8Array | undefined) => void = () => {};
  #onWaiting: () => void = () => {};

  /** Writes into the empty `file` what is passed to `add`. */
  constructor(target: CheckpointTarget, meta: SnapshotMeta, file: DiskFile) {
    this.#target = target;
    this.#meta = meta;
    this.#written = this.#write(file, new SectionReader(this.#chunks())).catch((error: unknown) => {
      if (!(error instanceof SnapshotDamagedError)) throw error;
    });
  }

  /** Resolves when the next chunk may follow. Rejects with a `DiskError`. */
  add(chunk: Uint8Array): Promise<void> {
    const isWaiting = new Promise<void>((resolve) => {
      this.#onWaiting = resolve;
    });
    this.#deliver(chunk);
    return Promise.race([isWaiting, this.#written]);
  }

  /** Whether the file with this header and its packs have the bytes that the peer announced. */
  matches(header: ImageHeader): boolean {
    return (this.table ?? header).payloadCrc === this.#payloadCrc;
  }

  /** Call this only while no `add` is pending. The files stay. */
  async close(): Promise<void> {
    this.#deliver(undefined);
    // `add` has reported the error.
    await this.#written.catch(() => {});
    for (const release of this.#releases) release();
  }

  async removePacks(): Promise<void> {
    for (const name of this.#names.splice(0)) await this.#target.disk.remove(name);
  }

  async *#chunks(): AsyncGenerator<Uint8Array, void> {
    for (;;) {
      const chunk = await new Promise<Uint8Array | undefined>((resolve) => {
        this.#deliver = resolve;
        this.#onWaiting();
      });
      if (chunk === undefined) return;
      yield chunk;
    }
  }

  async #write(file: DiskFile, input: SectionReader): Promise<void> {
    const { packs, identity } = this.#target;
    const head = new ByteReader(await input.take(TABLE_AT));
    const magic = head.ascii(MAGIC.length);
    const format = FORMAT_BY_MAGIC.get(magic);
    const cluster = { clusterId: identity.clusterId, format };
    // Without a length, the table is invalid.
    const length = magic === MAGIC || format !== undefined ? head.u32() : 0;
    const announced = decodeTable(file.name, await input.take(Math.min(length, TABLE_BYTES_MAX)));
    // Ids are random. If one is taken here nevertheless, all packs stay inside of the image.
    const apart = announced.packs.every((pack) => packs.mayReceive(pack)) ? announced.packs : [];
    for (const pack of apart) this.#releases.push(packs.keep(pack));
    if (apart.length > 0) await packs.allow();
    const pieces = this.#pieces(file.name, input, { ...announced, packs: apart });
    this.table = (await writeImage(file, cluster, this.#meta, pieces)).table;
    this.#payloadCrc = announced.payloadCrc;
  }

  async *#pieces(name: string, input: SectionReader, table: PackTable): AsyncGenerator<Piece> {
    const end = input.position + table.payloadBytes;
    async function* next(bytes: number): AsyncGenerator<Uint8Array> {
      for (const to = input.position + bytes; input.position < to; ) {
        const part = await input.some(to - input.position);
        if (part.length === 0) throw new SnapshotDamagedError(name, "file is cut short");
        yield part;
      }
    }
    let ownBytes = 0;
    for (const { id, length, at } of table.packs) {
      yield* next(at - ownBytes);
      ownBytes = at;
      const file = await this.#target.disk.create(incomingPackName(this.#meta.index, id));
      this.#names.push(file.name);
      yield { id, ...(await fillPack(file, next(length))) };
    }
    yield* next(end - input.position);
  }
}
