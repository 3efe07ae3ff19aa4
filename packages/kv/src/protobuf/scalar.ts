/** The types of single values, and how our types correspond to them. */

import type { JsonType } from "./json-reader.ts";
import {
  joinHalves,
  LENGTH_DELIMITED,
  NO_BYTES,
  type ProtoReader,
  VARINT,
} from "./proto-reader.ts";
import type { ProtoWriter } from "./proto-writer.ts";
import { decodeUtf8, encodeUtf8 } from "./utf8.ts";

/** How values of a type are read and written, without a tag. */
export interface ProtoType<V> extends JsonType<V> {
  readonly wire: typeof VARINT | typeof LENGTH_DELIMITED;
  read(reader: ProtoReader): V;
  write(writer: ProtoWriter, value: V): void;
}

export interface Scalar<V> extends ProtoType<V> {
  /** As in a .proto file. */
  readonly name: string;
  /** What an absent field means. */
  readonly zero: V;
  isZero(value: V): boolean;
}

export interface Enumeration<V extends string> extends Scalar<V> {
  readonly numbers: Readonly<Record<V, number>>;
}

const TWO_32 = 2 ** 32;
const INT64_MAX = 2 ** 63;
const UINT64_MAX = 2 ** 64;

/** Integers beyond 2^53 are rounded. Revisions, limits and counts never get there. */
export const INT64: Scalar<number> = {
  name: "int64",
  wire: VARINT,
  zero: 0,
  isZero: (value) => value === 0,
  read(reader) {
    reader.varint();
    return joinHalves(reader.high, reader.low);
  },
  write(writer, value) {
    // The maximum is rounded to 2^63 when it is read, which would be written as a negative number.
    if (value >= INT64_MAX) writer.varint(-1, 0x7fffffff);
    else writeInteger(writer, value);
  },
  readJson: (reader, json) => Number(reader.integer(json, BigInt.asIntN)),
  toJson: (value) => (value >= INT64_MAX ? String(2n ** 63n - 1n) : digitsOf(value)),
};

/** Rounded like `INT64`. */
export const UINT64: Scalar<number> = {
  ...INT64,
  name: "uint64",
  read(reader) {
    reader.varint();
    return joinHalves(reader.high >>> 0, reader.low);
  },
  write(writer, value) {
    if (value >= UINT64_MAX) writer.varint(-1, -1);
    else writeInteger(writer, value);
  },
  readJson: (reader, json) => Number(reader.integer(json, BigInt.asUintN)),
  toJson: (value) => (value >= UINT64_MAX ? String(2n ** 64n - 1n) : digitsOf(value)),
};

/** An int64 that uses all its bits. */
export const LEASE_ID: Scalar<bigint> = {
  name: "int64",
  wire: VARINT,
  zero: 0n,
  isZero: (value) => value === 0n,
  read(reader) {
    reader.varint();
    // Arithmetic with bigints allocates, and conditions often ask for no lease.
    if ((reader.low | reader.high) === 0) return 0n;
    return (BigInt(reader.high) << 32n) | BigInt(reader.low >>> 0);
  },
  write(writer, value) {
    if (value === 0n) writer.varint(0, 0);
    else writer.varint(Number(BigInt.asIntN(32, value)), Number(BigInt.asIntN(32, value >> 32n)));
  },
  readJson: (reader, json) => reader.integer(json, BigInt.asIntN),
  toJson: String,
};

/** An int64 that clients choose and must get back exactly. A bigint only beyond 2^53. */
export const WATCH_ID: Scalar<number | bigint> = {
  name: "int64",
  wire: VARINT,
  zero: 0,
  isZero: (value) => value === 0,
  read: (reader) => narrowed(LEASE_ID.read(reader)),
  write(writer, value) {
    if (typeof value === "bigint") LEASE_ID.write(writer, value);
    else writeInteger(writer, value);
  },
  readJson: (reader, json) => narrowed(LEASE_ID.readJson(reader, json)),
  toJson: String,
};

export const BOOL: Scalar<boolean> = {
  name: "bool",
  wire: VARINT,
  zero: false,
  isZero: (value) => !value,
  read(reader) {
    reader.varint();
    return (reader.low | reader.high) !== 0;
  },
  write: (writer, value) => writer.varint(value ? 1 : 0, 0),
  readJson: (reader, json) => (typeof json === "boolean" ? json : reader.fail("be true or false")),
  toJson: (value) => value,
};

/** Reads views of the encoded bytes, which keep all of them in memory. */
export const BYTES: Scalar<Uint8Array> = {
  name: "bytes",
  wire: LENGTH_DELIMITED,
  zero: NO_BYTES,
  isZero: (value) => value.length === 0,
  read: (reader) => reader.span(),
  write(writer, value) {
    writer.raw(value);
    writer.varint(value.length, 0);
  },
  readJson(reader, json) {
    // etcd 3.4 takes such a list too, which is how some languages write bytes.
    if (Array.isArray(json) && json.every(isByte)) return Uint8Array.from(json);
    const bytes = typeof json === "string" ? reader.fromBase64(json) : undefined;
    return bytes ?? reader.fail("be base64 text");
  },
  toJson: (value, toBase64) => toBase64(value),
};

export const STRING: Scalar<string> = {
  name: "string",
  wire: LENGTH_DELIMITED,
  zero: "",
  isZero: (value) => value === "",
  read(reader) {
    const text = decodeUtf8(reader.span());
    if (text === undefined) reader.fail();
    return text ?? "";
  },
  write: (writer, value) => BYTES.write(writer, encodeUtf8(value)),
  readJson: (reader, json) => (typeof json === "string" ? json : reader.fail("be text")),
  toJson: (value) => value,
};

/** Numbers that aren't in `numbers` are read as `unknown`. Without it they are an error. */
export function enumeration<V extends string>(
  name: string,
  numbers: Readonly<Record<V, number>>,
  zero: V,
  unknown?: V,
): Enumeration<V> {
  const values: V[] = [];
  const byName = new Map<unknown, V>();
  for (const value in numbers) {
    values[numbers[value]] = value;
    if (value !== unknown) byName.set(enumName(value), value);
  }
  return {
    name,
    wire: VARINT,
    zero,
    numbers,
    isZero: (value) => value === zero,
    read(reader) {
      reader.varint();
      const value = values[reader.low] ?? unknown;
      if (value === undefined) reader.fail();
      return value ?? zero;
    },
    write: (writer, value) => writer.varint(numbers[value], 0),
    readJson(reader, json) {
      const value = typeof json === "number" ? (values[json] ?? unknown) : byName.get(json);
      return value ?? reader.fail(`be one of ${[...byName.keys()].join(", ")}`);
    },
    toJson: (value) => (value === unknown ? numbers[value] : enumName(value)),
  };
}

function writeInteger(writer: ProtoWriter, value: number): void {
  writer.varint(value | 0, Math.floor(value / TWO_32) | 0);
}

function narrowed(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

/** Exact also for ids beyond 2^53, so that they are the same in both forms. */
function digitsOf(value: number): string {
  return String(Number.isSafeInteger(value) ? value : BigInt(value));
}

/** As in a .proto file. */
function enumName(value: string): string {
  return value.toUpperCase().replace("-", "_");
}

function isByte(json: unknown): json is number {
  return typeof json === "number" && (json & 0xff) === json;
}
