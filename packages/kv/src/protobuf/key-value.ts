/** A version of a key: KeyValue in etcd's kv.proto. */

import type { KeyValue } from "../response.ts";
import type { Versions } from "../storage/versions.ts";
import { single, writeNumber } from "./field.ts";
import { Message } from "./message.ts";
import { LENGTH_DELIMITED } from "./proto-reader.ts";
import type { ProtoWriter } from "./proto-writer.ts";
import { BYTES, INT64, LEASE_ID } from "./scalar.ts";

/** Ranges, watches and snapshots consist of little else, and the table takes twice as long. */
class KeyValueMessage extends Message<KeyValue> {
  override writeFields(writer: ProtoWriter, kv: KeyValue): void {
    if (kv.lease !== 0n) this.fields.lease.write(writer, kv.lease);
    writeBytes(writer, 5, kv.value);
    writeNumber(writer, 4, kv.version);
    writeNumber(writer, 3, kv.modRevision);
    writeNumber(writer, 2, kv.createRevision);
    writeBytes(writer, 1, kv.key);
  }
}

export const KEY_VALUE: Message<KeyValue> = new KeyValueMessage(
  "KeyValue",
  {
    key: single(1, "key", BYTES),
    createRevision: single(2, "create_revision", INT64),
    modRevision: single(3, "mod_revision", INT64),
    version: single(4, "version", INT64),
    value: single(5, "value", BYTES),
    lease: single(6, "lease", LEASE_ID),
  },
  (blank) => ({ ...blank }),
);

/** Writes what `KEY_VALUE.write` would for `versions.view(version)`, with less garbage. */
export function writeVersion(writer: ProtoWriter, versions: Versions, version: number): void {
  const before = writer.length;
  const place = versions.place(version);
  const lease = versions.lease(version);
  if (lease !== 0n) KEY_VALUE.fields.lease.write(writer, lease);
  writer.rawAt(place, place.start + place.keyLength, place.valueLength);
  writeLength(writer, 5, place.valueLength);
  writeNumber(writer, 4, versions.count(version));
  writeNumber(writer, 3, versions.modRevision(version));
  writeNumber(writer, 2, versions.createRevision(version));
  writer.rawAt(place, place.start, place.keyLength);
  writeLength(writer, 1, place.keyLength);
  writer.varint(writer.length - before, 0);
}

function writeBytes(writer: ProtoWriter, number: number, bytes: Uint8Array): void {
  if (bytes.length === 0) return;
  writer.raw(bytes);
  writeLength(writer, number, bytes.length);
}

function writeLength(writer: ProtoWriter, number: number, length: number): void {
  if (length === 0) return;
  writer.varint(length, 0);
  writer.varint((number << 3) | LENGTH_DELIMITED, 0);
}
