/** A version of a key: KeyValue in etcd's kv.proto. */

import type { KeyValue } from "../response.ts";
import type { Place } from "../storage/slabs.ts";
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
  writeLease(writer, versions, version);
  writer.rawAt(place, place.start + place.keyLength, place.valueLength);
  writeBeforeValue(writer, versions, version, place, place.valueLength);
  writer.varint(writer.length - before, 0);
}

/**
 * Like `writeVersion`, but it leaves out the bytes of the value, and claims that they have
 * `valueLength`. Returns how many bytes of the writer's output must follow the value.
 */
export function writeWithoutValue(
  writer: ProtoWriter,
  versions: Versions,
  version: number,
  valueLength: number,
): number {
  const before = writer.length;
  writeLease(writer, versions, version);
  const following = writer.length;
  writeBeforeValue(writer, versions, version, versions.place(version), valueLength);
  writer.varint(writer.length - before + valueLength, 0);
  return following;
}

/** Exactly what a pair takes as a field of a message. */
export function pairBytes(kv: KeyValue): number {
  const { key, createRevision, modRevision, version, value, lease } = kv;
  const numbers = numberBytes(createRevision) + numberBytes(modRevision) + numberBytes(version);
  return spanBytes(spanBytes(key.length) + numbers + spanBytes(value.length) + leaseBytes(lease));
}

/** Like `pairBytes`, for a version in the store. Its value may be on disk. */
export function storedPairBytes(versions: Versions, version: number, keyOnly: boolean): number {
  const place = versions.place(version);
  const numbers =
    numberBytes(versions.createRevision(version)) +
    numberBytes(versions.modRevision(version)) +
    numberBytes(versions.count(version));
  const lease = leaseBytes(versions.lease(version));
  const value = keyOnly ? 0 : spanBytes(place.valueLength);
  return spanBytes(spanBytes(place.keyLength) + numbers + value + lease);
}

/** What a field of this length takes, with a tag of one byte. An empty one is left out. */
export function spanBytes(length: number): number {
  return numberBytes(length) + length;
}

/** What a safe integer takes with a tag of one byte. 0 is left out. */
function numberBytes(value: number): number {
  if (value >= 2 ** 28) return 4 + numberBytes(Math.floor(value / 2 ** 28));
  return value === 0 ? 0 : 1 + Math.ceil((32 - Math.clz32(value)) / 7);
}

function leaseBytes(lease: bigint): number {
  return lease === 0n ? 0 : 1 + Math.ceil(BigInt.asUintN(64, lease).toString(2).length / 7);
}

function writeLease(writer: ProtoWriter, versions: Versions, version: number): void {
  const lease = versions.lease(version);
  if (lease !== 0n) KEY_VALUE.fields.lease.write(writer, lease);
}

function writeBeforeValue(
  writer: ProtoWriter,
  versions: Versions,
  version: number,
  place: Place,
  valueLength: number,
): void {
  writeLength(writer, 5, valueLength);
  writeNumber(writer, 4, versions.count(version));
  writeNumber(writer, 3, versions.modRevision(version));
  writeNumber(writer, 2, versions.createRevision(version));
  writer.rawAt(place, place.start, place.keyLength);
  writeLength(writer, 1, place.keyLength);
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
