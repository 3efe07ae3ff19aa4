/**
 * The blocks of a pack: rows, then the large values of those rows. Each has a checksum of its own,
 * so that rows can be read without values, and a value alone.
 * Layout: docs/internals/disk-format.md.
 */

import { repeated, single, writeNumber } from "../protobuf/field.ts";
import { KEY_VALUE } from "../protobuf/key-value.ts";
import { Message } from "../protobuf/message.ts";
import { NO_BYTES } from "../protobuf/proto-reader.ts";
import type { ProtoWriter } from "../protobuf/proto-writer.ts";
import { INT64 } from "../protobuf/scalar.ts";
import type { KeyValue } from "../response.ts";
import type { Crc32 } from "./pack-files.ts";
import { type PackedVersion, RowReader, type ValuePlace } from "./row-reader.ts";

/** A longer value follows the rows. */
export const INLINE_BYTES_MAX = 128;
/** The checksum of the rows, and their length. */
export const HEAD_BYTES = 8;

export interface Row extends KeyValue {
  /** 0 if the row has its value. */
  readonly valueBytes: number;
  readonly valueCrc: number;
}

/** A checkpoint writes a row for each version, so rows bypass the generic table of fields. */
class RowMessage extends Message<Row> {
  override writeFields(writer: ProtoWriter, row: Row): void {
    writeNumber(writer, 8, row.valueCrc);
    writeNumber(writer, 7, row.valueBytes);
    KEY_VALUE.writeFields(writer, row);
  }
}

const ROW: Message<Row> = new RowMessage(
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
  /** The position in the pack of the block's head, which follows its length. */
  readonly at: number;
}

/** Writes a block, without its length, to an empty writer. Returns where its values are. */
export function writeBlock(
  writer: ProtoWriter,
  kvs: readonly KeyValue[],
  key: BlockKey,
  inlineBytesMax: number = INLINE_BYTES_MAX,
): readonly ValuePlace[] {
  const rows = kvs.map((kv) => rowOf(kv, key.crc32, inlineBytesMax));
  for (const { value } of kvs.toReversed()) if (value.length > inlineBytesMax) writer.raw(value);
  const valueBytes = writer.length;
  ROWS.writeFields(writer, { rows });
  const rowBytes = writer.length - valueBytes;
  const head = new DataView(new ArrayBuffer(HEAD_BYTES));
  head.setUint32(0, key.crc32(writer.view().subarray(0, rowBytes), key.id >>> 0), true);
  head.setUint32(4, rowBytes, true);
  writer.raw(new Uint8Array(head.buffer));
  let end = key.at + HEAD_BYTES + rowBytes;
  return rows.map(({ valueBytes: length, valueCrc }) => {
    end += length;
    return { valueAt: length === 0 ? 0 : end - length, valueCrc };
  });
}

/** The encoded rows of a block, which need not have its values. Throws if they are damaged. */
export function soundRowsOf(block: Uint8Array, { id, crc32 }: Omit<BlockKey, "at">): Uint8Array {
  if (block.length < HEAD_BYTES) throw damaged();
  const head = new DataView(block.buffer, block.byteOffset, HEAD_BYTES);
  const bytes = block.subarray(HEAD_BYTES, HEAD_BYTES + head.getUint32(4, true));
  if (crc32(bytes, id >>> 0) !== head.getUint32(0, true)) throw damaged();
  return bytes;
}

/**
 * The versions of a block, as views; undefined for each row that isn't needed. Throws if one of
 * them is damaged. With `standIn`, the block need not have its values: that makes those instead.
 */
export function readBlock(
  block: Uint8Array,
  key: BlockKey,
  isNeeded: (row: number) => boolean,
  standIn?: (length: number) => Uint8Array,
): readonly (PackedVersion | undefined)[] {
  const bytes = soundRowsOf(block, key);
  const versions: (PackedVersion | undefined)[] = [];
  const row = new RowReader(bytes);
  for (let at = HEAD_BYTES + bytes.length; row.hasMore; at += row.valueBytes) {
    if (!row.next()) throw damaged();
    const { valueBytes } = row;
    if (!isNeeded(versions.length)) versions.push(undefined);
    else if (valueBytes === 0) versions.push(row.version(undefined, 0));
    else {
      const value = standIn?.(valueBytes) ?? block.subarray(at, at + valueBytes);
      const version = row.version(value, key.at + at);
      if (standIn === undefined && (key.crc32(value) | 0) !== version.valueCrc) throw damaged();
      versions.push(version);
    }
  }
  return versions;
}

function rowOf(kv: KeyValue, crc32: Crc32, inlineBytesMax: number): Row {
  const { key, createRevision, modRevision, version, lease } = kv;
  const isInline = kv.value.length <= inlineBytesMax;
  const value = isInline ? kv.value : NO_BYTES;
  const valueBytes = isInline ? 0 : kv.value.length;
  const valueCrc = isInline ? 0 : crc32(kv.value);
  return { key, createRevision, modRevision, version, value, lease, valueBytes, valueCrc };
}

export function damaged(): Error {
  return new Error("A pack of the store is damaged");
}
