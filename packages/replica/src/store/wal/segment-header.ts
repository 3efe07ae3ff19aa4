/**
 * The header of a segment file: the directory it belongs to, its position in the log, and the end
 * of the previous segment.
 */

import type { NodeId } from "@holdfast/raft";
import { StoreIdentityError } from "../../basics/identity-errors.ts";
import { ByteReader } from "../../bytes/byte-reader.ts";
import type { ByteWriter } from "../../bytes/byte-writer.ts";
import { crc32 } from "../../bytes/crc32.ts";
import { StoreVersionError, WalDamagedError } from "../store-errors.ts";

const MAGIC = "HFWL";
const VERSION = 3;
const RECYCLED = 1;

/**
 * Upper limit for the length of a header, in bytes. Reading this much of a file is always enough.
 */
export const HEADER_BYTES_MAX = 64;

/** The node and the directory that a log belongs to. Segments of another directory are refused. */
export interface StoreIdentity {
  readonly nodeId: NodeId;
  /** Random id of the directory. */
  readonly storeId: number;
}

export interface SegmentHeader {
  readonly identity: StoreIdentity;
  /** Increases by one with each segment, from 1. */
  readonly sequence: number;
  /**
   * True if the file was used before. Then any bytes may follow the last record, not only zeros.
   */
  readonly recycled: boolean;
  /**
   * Length of the file when it was named, in bytes; 0 without preallocation. The newest segment
   * never gets shorter than this. If it is, it was cut, and may lack acknowledged writes.
   */
  readonly allocatedBytes: number;
  /**
   * Length of the records that were on disk before the file was named, in bytes after the header.
   */
  readonly createdBytes: number;
  /**
   * End of the previous segment, in bytes; anything after it is ignored. 0 in the first segment.
   */
  readonly previousEnd: number;
  /** Sum over the records of the previous segment, see `sumWith`. 0 in the first segment. */
  readonly previousSum: number;
}

export interface PlacedHeader {
  readonly header: SegmentHeader;
  /** Length of the header, in bytes. The first record begins here. */
  readonly end: number;
  /** The checksum of the header. It is the key of all records in the segment. */
  readonly crc: number;
}

export function segmentName(sequence: number): string {
  return `wal-${sequence.toString(16).padStart(16, "0")}.log`;
}

/** The sequence number in a file name; `undefined` for other files. */
export function sequenceOf(name: string): number | undefined {
  const digits = /^wal-([0-9a-f]{16})\.log$/.exec(name)?.[1];
  const sequence = digits === undefined ? 0 : Number.parseInt(digits, 16);
  return Number.isSafeInteger(sequence) && sequence > 0 ? sequence : undefined;
}

export function putHeader(writer: ByteWriter, header: SegmentHeader): PlacedHeader {
  const from = writer.length;
  writer.ascii(MAGIC);
  writer.byte(VERSION);
  writer.byte(header.recycled ? RECYCLED : 0);
  writer.u32(header.createdBytes);
  writer.u32(header.previousSum);
  writer.count(header.identity.storeId);
  writer.count(header.identity.nodeId);
  writer.count(header.sequence);
  writer.count(header.allocatedBytes);
  writer.count(header.previousEnd);
  const crc = crc32(writer.view(), 0, from);
  writer.u32(crc);
  return { header, end: writer.length - from, crc };
}

/**
 * Reads and checks the header of the segment `name`. Throws `WalDamagedError`, `StoreVersionError`
 * or `StoreIdentityError`. Without `identity`, any node's segment is accepted.
 */
export function readHeader(
  name: string,
  bytes: Uint8Array,
  identity: StoreIdentity | undefined,
): PlacedHeader {
  const reader = new ByteReader(bytes, 0, bytes.length);
  if (reader.ascii(MAGIC.length) !== MAGIC) {
    throw new WalDamagedError(name, 0, "not a log segment");
  }
  const version = reader.byte();
  if (!reader.ok) throw new WalDamagedError(name, 0, "header is cut short");
  if (version !== VERSION) throw new StoreVersionError(name, version, VERSION);
  const recycled = reader.byte() === RECYCLED;
  const createdBytes = reader.u32();
  const previousSum = reader.u32();
  const found = { storeId: reader.count(), nodeId: reader.count() };
  const sequence = reader.count();
  const allocatedBytes = reader.count();
  const previousEnd = reader.count();
  const crc = crc32(bytes, 0, 0, Math.min(reader.offset, bytes.length));
  if (reader.u32() !== crc || !reader.ok) {
    throw new WalDamagedError(name, 0, "header checksum does not match");
  }
  if (identity !== undefined) checkIdentity(name, identity, found);
  if (segmentName(sequence) !== name) {
    throw new WalDamagedError(name, 0, "header belongs to another segment");
  }
  const header = {
    identity: found,
    sequence,
    recycled,
    allocatedBytes,
    createdBytes,
    previousEnd,
    previousSum,
  };
  return { header, end: reader.offset, crc };
}

/** The directory itself is the right one: its identity was checked before. */
const WRONG_FILE =
  "it was copied here, or a failing disk has written it to the wrong place; restore the file, or " +
  "start with an empty directory on a good disk to join again";

function checkIdentity(name: string, expected: StoreIdentity, found: StoreIdentity): void {
  if (found.nodeId !== expected.nodeId) {
    throw new StoreIdentityError(name, "node", expected.nodeId, found.nodeId, WRONG_FILE);
  }
  if (found.storeId !== expected.storeId) {
    throw new StoreIdentityError(name, "directory", expected.storeId, found.storeId, WRONG_FILE);
  }
}
