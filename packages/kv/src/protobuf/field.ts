/** The kinds of fields: single, optional, member of a oneof, and repeated. */

import type { JsonType } from "./json-reader.ts";
import { LENGTH_DELIMITED, type ProtoReader, VARINT } from "./proto-reader.ts";
import type { ProtoWriter } from "./proto-writer.ts";
import { INT64, type ProtoType, type Scalar, STRING } from "./scalar.ts";

/** A field of a message. Its value in our objects has the type `V`. */
export interface Field<V> extends JsonType<V> {
  readonly number: number;
  /** As in a .proto file. */
  readonly name: string;
  readonly type: ProtoType<unknown>;
  /** The value if the message doesn't contain the field: an array if the field is repeated. */
  readonly absent: V;
  /** True for the members of a oneof. A message has at most one oneof. */
  readonly isChoice: boolean;
  /** Reads a value that `wire` delimits. `before` is the value so far. */
  read(reader: ProtoReader, before: V, wire: number): V;
  /** Writes the field with its tag, unless `value` means the same as an absent field. */
  write(writer: ProtoWriter, value: V): void;
}

/**
 * A property that isn't part of the message, but always has this value in our objects. Its number
 * is 0, which no other field has.
 */
export function constant<V extends string>(value: V): Field<V> {
  return {
    ...single(0, "", STRING),
    absent: value,
    read: () => value,
    readJson: () => value,
    write: () => {},
  };
}

/** Left out if it is zero. */
export function single<V>(number: number, name: string, type: Scalar<V>): Field<V> {
  return {
    number,
    name,
    type,
    absent: type.zero,
    isChoice: false,
    read: (reader, _, wire) => readValue(reader, type, wire),
    write(writer, value) {
      if (!type.isZero(value)) writeValue(writer, type, number, value);
    },
    readJson: (reader, json) => type.readJson(reader, json),
    toJson: (value, toBase64) => (type.isZero(value) ? undefined : type.toJson(value, toBase64)),
  };
}

/**
 * A message or nothing. If it is there twice, the last one wins. Protobuf would merge the two, but
 * encoders write it only once.
 */
export function optional<V>(
  number: number,
  name: string,
  type: ProtoType<V>,
): Field<V | undefined> {
  return {
    number,
    name,
    type,
    absent: undefined,
    isChoice: false,
    read: (reader, _, wire) => readValue(reader, type, wire),
    write(writer, value) {
      if (value !== undefined) writeValue(writer, type, number, value);
    },
    readJson: (reader, json) => type.readJson(reader, json),
    toJson: (value, toBase64) => (value === undefined ? undefined : type.toJson(value, toBase64)),
  };
}

/** A member of the oneof. Reading one clears the others. It is written even if it is zero. */
export function choice<V>(number: number, name: string, type: ProtoType<V>): Field<V | undefined> {
  return { ...optional(number, name, type), isChoice: true };
}

/** A list. Varints are packed: their values follow each other after a single tag and length. */
export function repeated<V>(number: number, name: string, type: ProtoType<V>): Field<V[]> {
  const isPacked = type.wire === VARINT;
  const absent: V[] = [];
  return {
    number,
    name,
    type,
    absent,
    isChoice: false,
    read(reader, before, wire) {
      const items = before === absent ? [] : before;
      if (isPacked && wire === LENGTH_DELIMITED) readPacked(reader, type, items);
      else items.push(readValue(reader, type, wire));
      return items;
    },
    write(writer, items) {
      if (isPacked) writePacked(writer, type, number, items);
      else for (const item of items.toReversed()) writeValue(writer, type, number, item);
    },
    readJson(reader, json) {
      if (!Array.isArray(json)) return reader.fail("be a list");
      return json.map((item, index) => reader.inside(index, type, item));
    },
    toJson: (items, toBase64) =>
      items.length === 0 ? undefined : items.map((item) => type.toJson(item, toBase64)),
  };
}

/** Writes a `single` field with an integer, for messages that bypass their table. */
export function writeNumber(
  writer: ProtoWriter,
  number: number,
  value: number,
  type: Scalar<number> = INT64,
): void {
  if (value === 0) return;
  if (value === value >>> 0) writer.head((number << 3) | VARINT, value);
  else writeValue(writer, type, number, value);
}

function writeValue<V>(writer: ProtoWriter, type: ProtoType<V>, number: number, value: V): void {
  type.write(writer, value);
  writer.varint((number << 3) | type.wire, 0);
}

/** Fails if the value is delimited in a way that doesn't fit its type, as etcd does. */
function readValue<V>(reader: ProtoReader, type: ProtoType<V>, wire: number): V {
  if (wire !== type.wire) reader.fail();
  return type.read(reader);
}

function readPacked<V>(reader: ProtoReader, type: ProtoType<V>, items: V[]): void {
  const end = reader.enter();
  while (reader.hasMore) items.push(type.read(reader));
  reader.leave(end);
}

function writePacked<V>(
  writer: ProtoWriter,
  type: ProtoType<V>,
  number: number,
  items: readonly V[],
): void {
  if (items.length === 0) return;
  const before = writer.length;
  for (const item of items.toReversed()) type.write(writer, item);
  writer.varint(writer.length - before, 0);
  writer.varint((number << 3) | LENGTH_DELIMITED, 0);
}
