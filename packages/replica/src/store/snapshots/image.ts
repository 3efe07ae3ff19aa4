/**
 * The file format of a snapshot, used on disk and for sending it to a peer: a header, then the
 * application's bytes (§7).
 */

import type { SnapshotMeta } from "@holdfast/raft";
import { FORMATS, UNRECORDED_FORMAT } from "../../basics/formats.ts";
import { StoreIdentityError } from "../../basics/identity-errors.ts";
import { ByteReader } from "../../bytes/byte-reader.ts";
import { ByteWriter } from "../../bytes/byte-writer.ts";
import { crc32 } from "../../bytes/crc32.ts";
import { decodeMembers, encodeMembers } from "../../bytes/members.ts";
import type { DiskFile, ReadableFile } from "../../ports.ts";
import { isPack, type Pieces } from "../packs/pack.ts";
import { encodeTable, type PackTable, PayloadTally } from "../packs/pack-table.ts";
import { SnapshotDamagedError, StoreVersionError } from "../store-errors.ts";
import { AlignedWrites } from "./aligned-writes.ts";
import { GradualSync } from "./gradual-sync.ts";

const MAGIC = "HFSN";
const VERSION = 2;
/** The same, but the payload leaves out its packs, and ends with a table of them. */
const CHECKPOINT_VERSION = 3;
/**
 * Added to either version for each recorded cluster format, up to the one that the payload may
 * have. The layout is the same, but the releases without that format refuse the file, also as a
 * backup (formats-2).
 */
const FORMAT_STEP = 2;
/** Length of magic, version and header length, in bytes: enough to know how much more to read. */
const PREFIX_BYTES = 9;
const CRC_BYTES = 4;
const HEADER_BYTES_LIMIT = 1 << 20;

/** The cluster that a snapshot belongs to. Any node of it can use the snapshot. */
export interface ClusterIdentity {
  readonly clusterId: number;
  /** Set if its snapshots may be of this recorded cluster format. */
  readonly format?: number | undefined;
}

/**
 * Maximum number of bytes to write, read or checksum at a time. This takes less than a millisecond,
 * after which other work can have a turn.
 */
export const SLICE_BYTES: number = 256 << 10;

export interface ImageHeader extends ClusterIdentity {
  readonly meta: SnapshotMeta;
  readonly payloadBytes: number;
  readonly payloadCrc: number;
  /** Length of the header, in bytes. The payload begins here. */
  readonly end: number;
  /** Set for a checkpoint: see `openImage`. */
  readonly hasPacks?: true;
}

/**
 * Encodes a header. Its length depends only on `meta`, so that its space can be left free until the
 * payload is known.
 */
export function encodeHeader(
  identity: ClusterIdentity,
  meta: SnapshotMeta,
  payloadBytes: number,
  payloadCrc: number,
  version: number = VERSION,
): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u32(payloadBytes % 2 ** 32);
  writer.u32(Math.floor(payloadBytes / 2 ** 32));
  writer.u32(payloadCrc);
  writer.count(identity.clusterId);
  writer.count(meta.index);
  writer.count(meta.term);
  writer.count(meta.time);
  writer.span(encodeMembers(meta.members));
  const fields = writer.take();
  writer.ascii(MAGIC);
  writer.byte(raised(version, identity.format));
  writer.u32(fields.length);
  writer.raw(fields);
  writer.u32(crc32(writer.view()));
  return writer.take();
}

/**
 * Reads and checks the header of a snapshot. Rejects with `SnapshotDamagedError`,
 * `StoreVersionError`, `StoreIdentityError` or a `DiskError`. Without `identity`, any cluster's
 * snapshot is accepted.
 */
export async function readImageHeader(
  file: ReadableFile,
  identity: ClusterIdentity | undefined,
): Promise<ImageHeader> {
  const end = headerEnd(file.name, await file.read(0, PREFIX_BYTES), file.size);
  return decodeHeader(file.name, await file.read(0, end), identity);
}

/**
 * Checks a whole snapshot in memory, and returns its header. Throws the same errors as
 * `verifyImage`. Without `identity`, any cluster's snapshot is accepted.
 */
export function readImage(
  name: string,
  bytes: Uint8Array,
  identity: ClusterIdentity | undefined,
): ImageHeader {
  const end = headerEnd(name, bytes, bytes.length);
  const header = decodeHeader(name, bytes.subarray(0, end), identity);
  if (bytes.length !== header.end + header.payloadBytes) {
    throw new SnapshotDamagedError(name, "length does not match");
  }
  if (crc32(bytes, 0, header.end) !== header.payloadCrc) {
    throw new SnapshotDamagedError(name, "payload checksum does not match");
  }
  return header;
}

/** Whether a file with these first bytes is an image, even a damaged one. */
export function isImage(start: Uint8Array): boolean {
  return new ByteReader(start).ascii(MAGIC.length) === MAGIC;
}

/**
 * Length of the whole image, from its first bytes. Undefined if there are too few of them. Nothing
 * is checked, so it is only good for showing progress.
 */
export function imageBytesIn(start: Uint8Array): number | undefined {
  const reader = new ByteReader(start, PREFIX_BYTES - 4);
  const end = PREFIX_BYTES + reader.u32() + CRC_BYTES;
  const payloadBytes = reader.u32() + reader.u32() * 2 ** 32;
  return reader.ok ? end + payloadBytes : undefined;
}

/** Length of the header that begins with `prefix`, in bytes. */
function headerEnd(name: string, prefix: Uint8Array, fileBytes: number): number {
  const reader = new ByteReader(prefix, 0, PREFIX_BYTES);
  if (reader.ascii(MAGIC.length) !== MAGIC) {
    throw new SnapshotDamagedError(name, "not a snapshot");
  }
  const version = reader.byte();
  const newest = raised(CHECKPOINT_VERSION, FORMATS.newest);
  if (version < VERSION || version > newest) throw new StoreVersionError(name, version, newest);
  const end = PREFIX_BYTES + reader.u32() + CRC_BYTES;
  if (!reader.ok || end > Math.min(fileBytes, HEADER_BYTES_LIMIT)) {
    throw new SnapshotDamagedError(name, "header is cut short");
  }
  return end;
}

/** Decodes a header; `bytes` must contain nothing else. */
function decodeHeader(
  name: string,
  bytes: Uint8Array,
  identity: ClusterIdentity | undefined,
): ImageHeader {
  const end = bytes.length;
  const crcAt = end - CRC_BYTES;
  if (new ByteReader(bytes, crcAt, end).u32() !== crc32(bytes, 0, 0, crcAt)) {
    throw new SnapshotDamagedError(name, "header checksum does not match");
  }
  const header = readFields(name, new ByteReader(bytes, PREFIX_BYTES, crcAt), identity, end);
  const version = bytes[MAGIC.length] ?? VERSION;
  const format = UNRECORDED_FORMAT + Math.floor((version - VERSION) / FORMAT_STEP);
  const hasPacks = version === raised(CHECKPOINT_VERSION, format);
  return {
    ...header,
    ...(hasPacks && { hasPacks }),
    ...(format > UNRECORDED_FORMAT && { format }),
  };
}

/** The version of a file with this layout whose payload may be of this cluster format. */
function raised(version: number, format: number = UNRECORDED_FORMAT): number {
  return version + FORMAT_STEP * (format - UNRECORDED_FORMAT);
}

function readFields(
  name: string,
  reader: ByteReader,
  identity: ClusterIdentity | undefined,
  end: number,
): ImageHeader {
  const payloadBytes = reader.u32() + reader.u32() * 2 ** 32;
  const payloadCrc = reader.u32();
  const clusterId = reader.count();
  const index = reader.count();
  const term = reader.count();
  const time = reader.count();
  const members = decodeMembers(reader.span());
  if (!reader.isDone || members === undefined) {
    throw new SnapshotDamagedError(name, "invalid header");
  }
  if (identity !== undefined && clusterId !== identity.clusterId) {
    throw new StoreIdentityError(name, "cluster", identity.clusterId, clusterId);
  }
  const meta = { index, term, time, members };
  return { clusterId, meta, payloadBytes, payloadCrc, end };
}

/**
 * Yields the payload in chunks. Throws `SnapshotDamagedError` after the last chunk if the checksum
 * is wrong. With `areViews`, each chunk overwrites the last: new memory costs more than reading.
 */
export async function* readPayload(
  file: ReadableFile,
  header: Pick<ImageHeader, "end" | "payloadBytes" | "payloadCrc">,
  chunkBytes: number,
  areViews = false,
): AsyncGenerator<Uint8Array, void, undefined> {
  const end = header.end + header.payloadBytes;
  if (file.size !== end) throw new SnapshotDamagedError(file.name, "length does not match");
  const bytesMax = Math.min(chunkBytes, SLICE_BYTES, header.payloadBytes);
  const into = areViews ? new Uint8Array(bytesMax) : undefined;
  let crc = 0;
  for (let at = header.end; at < end; ) {
    const chunk = await file.read(at, Math.min(bytesMax, end - at), into);
    if (chunk.length === 0) throw new SnapshotDamagedError(file.name, "file is cut short");
    at += chunk.length;
    crc = crc32(chunk, crc);
    yield chunk;
  }
  if (crc !== header.payloadCrc) {
    throw new SnapshotDamagedError(file.name, "payload checksum does not match");
  }
}

/**
 * Reads and checks a whole snapshot. Rejects with `SnapshotDamagedError`, `StoreVersionError`,
 * `StoreIdentityError` or a `DiskError`. Without `identity`, any cluster's snapshot is accepted.
 */
export async function verifyImage(
  file: ReadableFile,
  identity: ClusterIdentity | undefined,
  chunkBytes: number,
): Promise<ImageHeader> {
  const header = await readImageHeader(file, identity);
  for await (const _chunk of readPayload(file, header, chunkBytes, true)) {
    // Reading checks the checksum.
  }
  return header;
}

/**
 * Writes a snapshot to an empty file and syncs it. The next chunk may overwrite the last one.
 * Resolves with the length of its image, and the table of its packs if it has any.
 */
export async function writeImage(
  file: Pick<DiskFile, "size" | "write" | "sync">,
  identity: ClusterIdentity,
  meta: SnapshotMeta,
  chunks: Pieces,
): Promise<{ readonly bytes: number; readonly table?: PackTable }> {
  const start = encodeHeader(identity, meta, 0, 0).length;
  const sync = new GradualSync(file);
  const writes = new AlignedWrites(file, start, SLICE_BYTES);
  const tally = new PayloadTally();
  const add = (chunk: Uint8Array): void => {
    writes.add(chunk);
    tally.add(chunk);
  };
  for await (const chunk of chunks) {
    if (isPack(chunk)) {
      tally.addPack(chunk);
      continue;
    }
    add(chunk);
    await sync.wrote(chunk.length);
  }
  const { table } = tally;
  if (table !== undefined) add(encodeTable(table));
  writes.flush();
  const version = table === undefined ? VERSION : CHECKPOINT_VERSION;
  file.write(0, encodeHeader(identity, meta, tally.ownBytes, tally.ownCrc, version));
  await sync.finish();
  return table ? { bytes: start + table.payloadBytes, table } : { bytes: file.size };
}

/** Index and term identify an entry, and so everything before it (§5.3). */
export function isSameMeta(a: SnapshotMeta, b: SnapshotMeta): boolean {
  return a.index === b.index && a.term === b.term;
}
