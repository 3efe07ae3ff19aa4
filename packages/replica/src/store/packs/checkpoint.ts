/**
 * Reads a checkpoint with its packs as one plain snapshot, its image. That is what peers and
 * backups get, so neither knows about packs.
 */

import type { SnapshotMeta } from "@holdfast/raft";
import { concatBytes } from "../../bytes/byte-arrays.ts";
import type { Disk, DiskFile, ReadableFile } from "../../ports.ts";
import {
  type ClusterIdentity,
  encodeHeader,
  readImageHeader,
  readPayload,
  SLICE_BYTES,
} from "../snapshots/image.ts";
import { SnapshotDamagedError } from "../store-errors.ts";
import { type Pack, packName } from "./pack.ts";
import { type PackTable, readTable } from "./pack-table.ts";

type Image = ReadableFile & Pick<DiskFile, "close">;

/** Bytes of the image up to `end` are in the file `name`, `shift` bytes earlier. */
interface Extent {
  readonly end: number;
  readonly name: string;
  readonly shift: number;
}

/** A snapshot's file, and what it says of itself. */
interface Described extends ClusterIdentity {
  readonly name: string;
  readonly meta: SnapshotMeta;
  readonly table?: PackTable;
}

export async function openImage(disk: Disk, snapshot: Described): Promise<Image> {
  const { name, table } = snapshot;
  return table === undefined ? await disk.open(name) : new CheckpointImage(disk, snapshot, table);
}

/** Opens the snapshot `name` and yields the payload of its image, like `readPayload`. */
export async function* streamImage(
  disk: Disk,
  name: string,
  options: { readonly identity: ClusterIdentity | undefined; readonly chunkBytes: number },
  areViews = false,
): AsyncGenerator<Uint8Array, void, undefined> {
  const file = await disk.open(name);
  let image: Image | undefined;
  try {
    const header = await readImageHeader(file, options.identity);
    const table = header.hasPacks && (await readTable(file));
    image = table && new CheckpointImage(disk, { ...header, name }, table);
    yield* readPayload(image ?? file, { ...header, ...table }, options.chunkBytes, areViews);
  } finally {
    await (image?.close().finally(() => file.close()) ?? file.close());
  }
}

/** Reads every byte. Rejects with `SnapshotDamagedError` or a `DiskError`. */
export async function verifyPack(file: ReadableFile, { length, crc }: Pack): Promise<void> {
  const whole = { end: 0, payloadBytes: length, payloadCrc: crc };
  for await (const _chunk of readPayload(file, whole, SLICE_BYTES, true));
}

/** Reads must not overlap. */
class CheckpointImage implements Image {
  readonly name: string;
  readonly size: number;
  readonly #disk: Disk;
  readonly #header: Uint8Array;
  readonly #packs: PackTable["packs"];
  /** The file that was read last. */
  #file: DiskFile | undefined;

  constructor(disk: Disk, snapshot: Described, { packs, payloadBytes, payloadCrc }: PackTable) {
    const { name, meta } = snapshot;
    this.name = name;
    this.#disk = disk;
    this.#header = encodeHeader(snapshot, meta, payloadBytes, payloadCrc);
    this.size = this.#header.length + payloadBytes;
    this.#packs = packs;
  }

  async read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    const end = Math.min(position + length, this.size);
    const parts: Uint8Array[] = [];
    for (let at = position; at < end; ) {
      const part = await this.#readSome(at, end, into?.subarray(at - position));
      parts.push(part);
      at += part.length;
    }
    return parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts);
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }

  async #readSome(from: number, to: number, into: Uint8Array | undefined): Promise<Uint8Array> {
    if (from < this.#header.length) return this.#header.slice(from, to);
    const { end, name, shift } = this.#extentAt(from);
    if (this.#file?.name !== name) await this.close();
    this.#file ??= await this.#disk.open(name);
    const bytes = await this.#file.read(from - shift, Math.min(end, to) - from, into);
    if (bytes.length === 0) throw new SnapshotDamagedError(name, "file is cut short");
    return bytes;
  }

  /** Not a list made in advance: a transfer opens the image for each chunk. */
  #extentAt(position: number): Extent {
    let shift = 0;
    for (const { id, length, at } of this.#packs) {
      const start = this.#header.length + at + shift;
      if (position < start) return { end: start, name: this.name, shift };
      const end = start + length;
      if (position < end) return { end, name: packName(id), shift: start };
      shift += length;
    }
    return { end: this.size, name: this.name, shift };
  }
}
