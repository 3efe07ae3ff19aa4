/**
 * The blocks of a pack: rows, then the large values of those rows. Each has a checksum of its own,
 * so that rows can be read without values, and a value alone.
 * Layout: docs/reference/disk-format.md.
 */

import { repeated, single } from "../protobuf/field.ts";
import { KEY_VALUE } from "../protobuf/key-value.ts";
import { Message } from "../protobuf/message.ts";
import { NO_BYTES } from "../protobuf/proto-reader.ts";
import type { ProtoWriter } from "../protobuf/proto-writer.ts";
import { INT64 } from "../protobuf/scalar.ts";
import type { KeyValue } from "../response.ts";
import type { Crc32 } from "./pack-files.ts";

/** A longer value follows the rows. */
const INLINE_BYTES_MAX = 128;
/** The checksum of the rows, and their length. */
export const HEAD_BYTES = 8;

export interface Row extends KeyValue {
  /** 0 if the row has its value. */
  readonly valueBytes: number;
  readonly valueCrc: number;
}

const ROW: Message<Row> = new Message<Row>(
  "PackRow",
  {
    ...KEY_VALUE.fields,
    valueBytes: single(7, "value_bytes", INT64),
    valueCrc: single(8, "value_crc", INT64),
  },
  (blank) => ({ ...blank }),
);

export const ROWS: Message<{ readonly rows: readonly Row[] }> = new Message("PackRows", {
  rows: repeated(1, "rows", ROW),
});

/** The id of the pack seeds the checksum, so that a block of another pack doesn't pass. */
export interface BlockKey {
  readonly id: number;
  readonly crc32: Crc32;
}

/** Writes a block, without its length, to an empty writer. */
export function writeBlock(writer: ProtoWriter, kvs: readonly KeyValue[], key: BlockKey): void {
  const rows = kvs.map((kv) => rowOf(kv, key.crc32));
  for (const { value } of kvs.toReversed()) if (value.length > INLINE_BYTES_MAX) writer.raw(value);
  const valueBytes = writer.length;
  ROWS.writeFields(writer, { rows });
  const rowBytes = writer.length - valueBytes;
  const head = new DataView(new ArrayBuffer(HEAD_BYTES));
  head.setUint32(0, key.crc32(writer.view().subarray(0, rowBytes), key.id >>> 0), true);
  head.setUint32(4, rowBytes, true);
  writer.raw(new Uint8Array(head.buffer));
}

/**
 * The versions of a block, as views; undefined for each row that isn't needed. Throws if one of
 * them is damaged.
 */
export function readBlock(
  block: Uint8Array,
  { id, crc32 }: BlockKey,
  isNeeded: (row: number) => boolean,
): readonly (KeyValue | undefined)[] {
  if (block.length < HEAD_BYTES) throw damaged();
  const head = new DataView(block.buffer, block.byteOffset, HEAD_BYTES);
  let at = HEAD_BYTES + head.getUint32(4, true);
  const bytes = block.subarray(HEAD_BYTES, at);
  const isSound = crc32(bytes, id >>> 0) === head.getUint32(0, true);
  const rows = isSound ? ROWS.decode(bytes)?.rows : undefined;
  if (rows === undefined) throw damaged();
  return rows.map((row, nth) => {
    at += row.valueBytes;
    if (!isNeeded(nth)) return undefined;
    if (row.valueBytes === 0) return row;
    const value = block.subarray(at - row.valueBytes, at);
    if (crc32(value) !== row.valueCrc) throw damaged();
    return { ...row, value };
  });
}

function rowOf(kv: KeyValue, crc32: Crc32): Row {
  const { key, createRevision, modRevision, version, lease } = kv;
  const isInline = kv.value.length <= INLINE_BYTES_MAX;
  const value = isInline ? kv.value : NO_BYTES;
  const valueBytes = isInline ? 0 : kv.value.length;
  const valueCrc = isInline ? 0 : crc32(kv.value);
  return { key, createRevision, modRevision, version, value, lease, valueBytes, valueCrc };
}

export function damaged(): Error {
  return new Error("A pack of the store is damaged");
}
