/** A version of a key: KeyValue in etcd's kv.proto. */

import type { KeyValue } from "../response.ts";
import { single } from "./field.ts";
import { Message } from "./message.ts";
import { LENGTH_DELIMITED, VARINT } from "./proto-reader.ts";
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

function writeBytes(writer: ProtoWriter, number: number, bytes: Uint8Array): void {
  if (bytes.length === 0) return;
  BYTES.write(writer, bytes);
  writer.varint((number << 3) | LENGTH_DELIMITED, 0);
}

function writeNumber(writer: ProtoWriter, number: number, value: number): void {
  if (value === 0) return;
  INT64.write(writer, value);
  writer.varint((number << 3) | VARINT, 0);
}
