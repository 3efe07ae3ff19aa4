/**
 * The bytes of the identity file and of founding records. Layout: docs/reference/disk-format.md.
 */

import type { NodeId } from "@holdfast/raft";
import { ByteReader } from "../bytes/byte-reader.ts";
import { ByteWriter } from "../bytes/byte-writer.ts";
import { crc32 } from "../bytes/crc32.ts";
import { readText, writeText } from "../bytes/members.ts";
import { StoreVersionError } from "../store/store-errors.ts";
import type { Founder, Founding } from "./founding.ts";
import { IdentityDamagedError } from "./identity-errors.ts";

const MAGIC = "HFID";
const VERSION = 2;
/** The same bytes. It keeps releases that don't read packs from opening the directory. */
const PACKS_VERSION = 3;
const CRC_BYTES = 4;
/**
 * The founder of a restored cluster has no address, so that field holds the origin. Release 0.4
 * takes it for an invalid address, and passes it on unchanged.
 */
const ORIGIN = /^from (\d+) (\d+) (\d+)$/;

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
}

export function encodeIdentity(content: IdentityContent): Uint8Array {
  const writer = new ByteWriter(256);
  writer.ascii(MAGIC);
  writer.byte(content.mayHavePacks ? PACKS_VERSION : VERSION);
  writer.count(content.number);
  writer.count(content.storeId);
  putFounding(writer, content.founding);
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
  if (reader.ok && version !== VERSION && version !== PACKS_VERSION) {
    throw new StoreVersionError(name, version, PACKS_VERSION);
  }
  const content = {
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
  return version === VERSION ? content : { ...content, mayHavePacks: true };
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
    writeText(writer, origin ? `from ${origin.clusterId} ${origin.index} ${origin.date}` : address);
  }
}

export function readFounding(reader: ByteReader): Founding | undefined {
  const clusterId = reader.count();
  if (clusterId === 0) return undefined;
  const founders = reader.list(
    (): Founder => ({ id: reader.count(), storeId: reader.count(), address: readText(reader) }),
  );
  const [, from, index, date] = ORIGIN.exec(founders[0]?.address ?? "") ?? [];
  if (from === undefined) return { clusterId, founders };
  const origin = { clusterId: Number(from), index: Number(index), date: Number(date) };
  return { clusterId, founders: founders.map((one) => ({ ...one, address: "" })), origin };
}
