/**
 * The bytes of the identity file and of founding records. Layout: docs/internals/disk-format.md.
 */

import type { NodeId } from "@holdfast/raft";
import { FORMATS, UNRECORDED_FORMAT } from "../basics/formats.ts";
import { IdentityDamagedError } from "../basics/identity-errors.ts";
import { ByteReader } from "../bytes/byte-reader.ts";
import { ByteWriter } from "../bytes/byte-writer.ts";
import { crc32 } from "../bytes/crc32.ts";
import { readText, writeText } from "../bytes/members.ts";
import type { Founder, Founding, Origin } from "./founding.ts";
import { StoreVersionError } from "./store-errors.ts";

const MAGIC = "HFID";
const VERSION = 2;
/** The same bytes. It keeps releases that don't read packs from opening the directory. */
const PACKS_VERSION = 3;
/**
 * For the founder of a restored cluster, with one more byte for `mayHavePacks`. A release that
 * doesn't know the origin would not finish the restore, and could serve an empty cluster.
 */
const RESTORED_VERSION = 4;
/**
 * Each recorded cluster format has a version of its own, so that the releases which would misread
 * its entries refuse the directory (formats-2). That is 5 for format 7, and so on. These versions
 * have the byte of version 4, and then the format.
 */
const versionOf = (format: number): number => RESTORED_VERSION + format - UNRECORDED_FORMAT;
const CRC_BYTES = 4;
/**
 * The founder of a restored cluster has no address, so that field holds the origin. Release 0.4
 * takes it for an invalid address, and passes it on unchanged.
 */
const ORIGIN = /^from (\d+) (\d+) (\d+)( recovered)?$/;

export interface IdentityContent {
  /** The id in the options, which is the node's own one only if it is a founder. */
  readonly number: NodeId;
  readonly storeId: number;
  /** Without founders if the directory may only join this cluster. */
  readonly founding: Founding | undefined;
  readonly starts: number;
  /** The random words of the last starts, newest last. */
  readonly words: readonly number[];
  readonly mayHavePacks?: true;
  /** The newest recorded cluster format that the directory may hold, if any. */
  readonly format?: number;
}

export function encodeIdentity(content: IdentityContent): Uint8Array {
  const writer = new ByteWriter(256);
  writer.ascii(MAGIC);
  const { founding, storeId, mayHavePacks, format } = content;
  if (format !== undefined) {
    writer.byte(versionOf(format));
    writer.byte(mayHavePacks ? 1 : 0);
    writer.count(format);
  } else if (founding?.origin !== undefined && founding.founders[0]?.storeId === storeId) {
    writer.byte(RESTORED_VERSION);
    writer.byte(mayHavePacks ? 1 : 0);
  } else writer.byte(mayHavePacks ? PACKS_VERSION : VERSION);
  writer.count(content.number);
  writer.count(storeId);
  putFounding(writer, founding);
  writer.count(content.starts);
  writer.count(content.words.length);
  for (const word of content.words) writer.count(word);
  writer.u32(crc32(writer.view()));
  return writer.take();
}

/** Throws `IdentityDamagedError` or `StoreVersionError`. */
export function decodeIdentity(name: string, bytes: Uint8Array): IdentityContent {
  const reader = new ByteReader(bytes, 0, bytes.length - CRC_BYTES);
  if (reader.ascii(MAGIC.length) !== MAGIC) {
    throw new IdentityDamagedError(name);
  }
  const version = reader.byte();
  const newest = versionOf(FORMATS.newest);
  if (reader.ok && (version < VERSION || version > newest)) {
    throw new StoreVersionError(name, version, newest);
  }
  const hasPacks = version >= RESTORED_VERSION ? reader.byte() === 1 : version === PACKS_VERSION;
  const content = {
    ...(version > RESTORED_VERSION && { format: reader.count() }),
    number: reader.count(),
    storeId: reader.count(),
    founding: readFounding(reader),
    starts: reader.count(),
    words: reader.list(() => reader.count()),
  };
  const end = reader.offset;
  const crc = new ByteReader(bytes, end, bytes.length).u32();
  const isWhole = reader.isDone && crc === crc32(bytes, 0, 0, end);
  if (!isWhole) throw new IdentityDamagedError(name);
  return hasPacks ? { ...content, mayHavePacks: true } : content;
}

/** A cluster id of 0 means that there is no founding record. */
export function putFounding(writer: ByteWriter, founding: Founding | undefined): void {
  writer.count(founding?.clusterId ?? 0);
  if (founding === undefined) return;
  const { founders, origin } = founding;
  writer.count(founders.length);
  for (const { id, storeId, address } of founders) {
    writer.count(id);
    writer.count(storeId);
    writeText(writer, origin ? textOf(origin) : address);
  }
}

export function readFounding(reader: ByteReader): Founding | undefined {
  const clusterId = reader.count();
  if (clusterId === 0) return undefined;
  const founders = reader.list(
    (): Founder => ({ id: reader.count(), storeId: reader.count(), address: readText(reader) }),
  );
  const [, from, index, date, recovered] = ORIGIN.exec(founders[0]?.address ?? "") ?? [];
  if (from === undefined) return { clusterId, founders };
  const numbers = { clusterId: Number(from), index: Number(index), date: Number(date) };
  const origin: Origin = recovered === undefined ? numbers : { ...numbers, isRecovered: true };
  return { clusterId, founders: founders.map((one) => ({ ...one, address: "" })), origin };
}

function textOf({ clusterId, index, date, isRecovered }: Origin): string {
  return `from ${clusterId} ${index} ${date}${isRecovered ? " recovered" : ""}`;
}
