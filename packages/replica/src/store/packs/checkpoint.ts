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
import { type Patch, type Patched, readPatched } from "./patches.ts";

/** Nothing reads the zeros in place of a pack, so they cost time only by the chunk. */
const ZEROS_BYTES = 4 << 20;

type Image = ReadableFile & Pick<DiskFile, "close">;

/** What reading an image needs of a disk. */
export interface ImageDisk {
  open(name: string): Promise<Image>;
}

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
  readonly patched?: Patched | undefined;
}

export async function openImage(disk: ImageDisk, snapshot: Described): Promise<Image> {
  const { name, table, patched } = snapshot;
  const image = table ? new CheckpointImage(disk, snapshot, table) : await disk.open(name);
  if (patched === undefined) return image;
  const payloadBytes = image.size - encodeHeader(snapshot, snapshot.meta, 0, 0).length;
  const header = encodeHeader(snapshot, snapshot.meta, payloadBytes, patched.payloadCrc);
  const patches: readonly Patch[] = [
    { at: 0, length: header.length, bytes: header },
    ...patched.patches,
  ];
  const read = (position: number, length: number): Promise<Uint8Array> =>
    readWhole(image, position, length, (from, to) => readPatched(image, patches, from, to));
  return { name, size: image.size, read, close: () => image.close() };
}

/** Opens the snapshot `name` and yields the payload of its image, like `readPayload`. */
export async function* streamImage(
  disk: Disk,
  name: string,
  options: Pick<Described, "patched"> & {
    readonly identity: ClusterIdentity | undefined;
    readonly chunkBytes: number;
  },
  areViews = false,
): AsyncGenerator<Uint8Array, void, undefined> {
  const file = await disk.open(name);
  let image: Image | undefined;
  try {
    const header = await readImageHeader(file, options.identity);
    const table = header.hasPacks && (await readTable(file));
    const { patched, chunkBytes } = options;
    const described = { ...header, name, patched, ...(table && { table }) };
    image = (table ?? patched) && (await openImage(disk, described));
    yield* readPayload(image ?? file, { ...header, ...table, ...patched }, chunkBytes, areViews);
  } finally {
    await (image?.close().finally(() => file.close()) ?? file.close());
  }
}

/**
 * Like `streamImage`, with zeros in place of the packs: the state machine reads from their files
 * what it needs. Only the checkpoint's own bytes are checked. No chunk may be changed.
 */
export async function* streamWithoutPacks(
  disk: Disk,
  name: string,
  { packs, payloadBytes }: PackTable,
): AsyncGenerator<Uint8Array, void, undefined> {
  const file = await disk.open(name);
  try {
    const header = await readImageHeader(file, undefined);
    yield* interleaved(readPayload(file, header, SLICE_BYTES), packs, payloadBytes);
  } finally {
    await file.close();
  }
}

async function* interleaved(
  own: AsyncIterable<Uint8Array>,
  packs: PackTable["packs"],
  payloadBytes: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const zeros = new Uint8Array(Math.min(ZEROS_BYTES, payloadBytes));
  // The own bytes end with the table, which the image doesn't have.
  const ownBytes = packs.reduce((left, { length }) => left - length, payloadBytes);
  let [start, next] = [0, 0];
  for await (const chunk of own) {
    let at = start;
    for (let pack = packs[next]; pack && pack.at < start + chunk.length; pack = packs[++next]) {
      yield chunk.subarray(at - start, pack.at - start);
      for (let left = pack.length; left > 0; left -= zeros.length) yield zeros.subarray(0, left);
      at = pack.at;
    }
    if (at < ownBytes) yield chunk.subarray(at - start, ownBytes - start);
    start += chunk.length;
  }
}

/** Reads every byte. Rejects with `SnapshotDamagedError` or a `DiskError`. */
export async function verifyPack(file: ReadableFile, { length, crc }: Pack): Promise<void> {
  const whole = { end: 0, payloadBytes: length, payloadCrc: crc };
  for await (const _chunk of readPayload(file, whole, SLICE_BYTES, true));
}

/** Joins what `readSome` returns for a range, part by part. */
async function readWhole(
  { name, size }: Image,
  position: number,
  length: number,
  readSome: (from: number, to: number) => Promise<Uint8Array>,
): Promise<Uint8Array> {
  const end = Math.min(position + length, size);
  const parts: Uint8Array[] = [];
  for (let at = position; at < end; ) {
    const part = await readSome(at, end);
    if (part.length === 0) throw new SnapshotDamagedError(name, "file is cut short");
    parts.push(part);
    at += part.length;
  }
  return parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts);
}

/** Reads must not overlap. */
class CheckpointImage implements Image {
  readonly name: string;
  readonly size: number;
  readonly #disk: ImageDisk;
  readonly #header: Uint8Array;
  readonly #packs: PackTable["packs"];
  /** The file that was read last. */
  #file: Image | undefined;

  constructor(
    disk: ImageDisk,
    snapshot: Described,
    { packs, payloadBytes, payloadCrc }: PackTable,
  ) {
    const { name, meta } = snapshot;
    this.name = name;
    this.#disk = disk;
    this.#header = encodeHeader(snapshot, meta, payloadBytes, payloadCrc);
    this.size = this.#header.length + payloadBytes;
    this.#packs = packs;
  }

  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return readWhole(this, position, length, (from, to) =>
      this.#readSome(from, to, into?.subarray(from - position)),
    );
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
