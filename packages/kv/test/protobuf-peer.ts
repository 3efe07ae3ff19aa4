/**
 * Checks messages against another implementation, `@bufbuild/protobuf`, which knows them only from
 * `testdata/etcd.proto`.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import * as peer from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import fc from "fast-check";
import type { Field } from "../src/protobuf/field.ts";
import { Message } from "../src/protobuf/message.ts";
import { fromBase64, toBase64 } from "./base64.ts";
import {
  type AnyMessage,
  type AnyType,
  fieldsOf,
  isRepeated,
  messagesIn,
  typeOf,
  withInner,
} from "./message-tables.ts";
import { PROTO } from "./proto-file.ts";
import { samplesOf, valuesOf } from "./random-messages.ts";

export interface Deviations {
  /** Properties that aren't named like their field: `{ "StatusResponse.dbSize": "size" }`. */
  readonly renamed?: Readonly<Record<string, string>>;
  /** Fields that a table may lack, named in the same way. */
  readonly omitted?: readonly string[];
}

/** Random values of each message. `HOLDFAST_RUNS` sets it for a longer run. */
const RUNS = Number(process.env["HOLDFAST_RUNS"] ?? 30);

/** Defines the tests for all messages that these modules export, and for those inside them. */
export function testAgainstPeer(modules: readonly object[], deviations: Deviations = {}): void {
  const messages = messagesIn(modules);
  const all = [...new Set(messages.flatMap((message) => [...withInner(message)]))];
  assert.ok(all.length > 0, "there are no messages");

  test("the tables have the names, numbers, types and enums of the .proto file", () => {
    for (const message of all) checkTable(message, deviations);
  });

  test("random messages have the bytes and the JSON of @bufbuild/protobuf, both ways", () => {
    for (const message of all) {
      const property = fc.property(valuesOf(message), (value) => checkValue(message, value));
      fc.assert(property, { numRuns: RUNS, seed: 1 });
    }
  });

  test("damaged messages are refused, or read as @bufbuild/protobuf reads them", () => {
    const damage = fc.record({ at: fc.nat(), byte: fc.nat(255), cut: fc.nat(2) });
    const outcomes = { read: 0, refused: 0 };
    const damages = fc.array(damage, { minLength: 4, maxLength: 4 });
    const property = fc.property(samplesOf(all), damages, ({ message, value }, some) => {
      const valid = [...message.encode(value)];
      for (const { at, byte, cut } of some) {
        const bytes = Uint8Array.from(valid.toSpliced(at % (valid.length + 1), cut, byte));
        outcomes[checkBytes(message, bytes)]++;
      }
    });
    fc.assert(property, { numRuns: Math.ceil((RUNS * all.length) / 2), seed: 1 });
    for (const message of all) {
      // Seed 344970438: an unknown field whose tag is padded to six bytes.
      const padded = Uint8Array.of(0xc8, 0xf3, 0x9d, 0xbb, 0x80, 0, 1);
      assert.equal(checkBytes(message, padded), "read");
      // Seed -277593923: a field that a table lacks, with another wire type than in etcd.
      for (const number of omittedIn(message).filter((one) => one < 16)) {
        assert.equal(checkBytes(message, Uint8Array.of((number << 3) | 2, 2, 0x12, 9)), "read");
      }
    }
    assert.ok(Math.min(outcomes.read, outcomes.refused) > all.length, JSON.stringify(outcomes));
  });
}

function schemaOf({ name }: AnyMessage): peer.DescMessage {
  return PROTO.getMessage(name) ?? assert.fail(`etcd.proto has no ${name}`);
}

function checkTable(message: AnyMessage, { renamed = {}, omitted = [] }: Deviations): void {
  const fields = fieldsOf(message);
  const isExpected = ({ name }: peer.DescField): boolean =>
    !omitted.includes(`${message.name}.${name}`) || fields.some(([, ours]) => ours.name === name);
  assert.deepEqual(
    fields.map(([, field]) => `${message.name}: ${ourLine(field)}`),
    schemaOf(message)
      .fields.filter(isExpected)
      .map((field) => `${message.name}: ${peerLine(field)}`),
  );
  // Otherwise two fields of the same type could be swapped.
  const plain = (name: string): string => name.replaceAll("_", "").toLowerCase();
  for (const [property, { name }] of fields) {
    const path = `${message.name}.${name}`;
    assert.equal(plain(property), plain(renamed[path] ?? name), `the property of ${path}`);
  }
}

function ourLine(field: Field<unknown>): string {
  const type = typeOf(field);
  const numbers = "numbers" in type ? Object.entries(type.numbers) : [];
  const values = numbers
    .map(([value, number]) => [type.toJson(value as never, toBase64), number])
    // An unknown value has no name.
    .filter(([name]) => typeof name === "string");
  const { name } = "message" in type ? type.message() : type;
  return `${[field.number, field.name, name, isRepeated(field), field.isChoice, ...values]}`;
}

function peerLine(field: peer.DescField): string {
  const type = (field.message ?? field.enum)?.name ?? peer.ScalarType[field.scalar ?? 0];
  const name = field.scalar === undefined ? type : type?.toLowerCase();
  const values = field.enum?.values.map((value) => [value.name, value.number]) ?? [];
  const isList = field.fieldKind === "list";
  return `${[field.number, field.name, name, isList, field.oneof !== undefined, ...values]}`;
}

function checkValue(message: AnyMessage, value: Record<string, unknown>): void {
  const schema = schemaOf(message);
  const theirs = peerMessage(message, value);
  const bytes = peer.toBinary(schema, theirs);
  assert.deepEqual(message.encode(value), bytes, message.name);
  assert.deepEqual(message.decode(bytes), value, message.name);
  const json = peer.toJson(schema, theirs, { useProtoFieldName: true });
  assert.deepEqual(message.toJson(value, toBase64), json, message.name);
  const numbered = peer.toJson(schema, theirs, { enumAsInteger: true, alwaysEmitImplicit: true });
  for (const form of [json, numbered]) {
    assert.deepEqual(message.fromJson(JSON.stringify(form), fromBase64), value, message.name);
  }
}

/** Copies the properties, without our codec. */
function peerMessage(message: AnyMessage, value: Record<string, unknown>): peer.Message {
  const schema = schemaOf(message);
  const init: Record<string, unknown> = {};
  for (const [property, field] of fieldsOf(message)) {
    const ours = value[property];
    const target = schema.fields.find(({ name }) => name === field.name);
    if (ours === undefined || target === undefined) continue;
    const convert = (one: unknown): unknown => peerValue(typeOf(field), one);
    const theirs = Array.isArray(ours) ? ours.map(convert) : convert(ours);
    if (target.oneof === undefined) init[target.localName] = theirs;
    else init[target.oneof.localName] = { case: target.localName, value: theirs };
  }
  return peer.create(schema, init);
}

function peerValue(type: AnyType, value: unknown): unknown {
  if (type instanceof Message) return peerMessage(type, value as Record<string, unknown>);
  if ("message" in type) return peerMessage(type.message(), type.toContent(value));
  if ("numbers" in type) return type.numbers[value as string];
  if (typeof value !== "number" || !type.name.endsWith("64")) return value;
  // The maximum is rounded up in our objects.
  return BigInt(value) - BigInt(value === (type.name === "int64" ? 2 ** 63 : 2 ** 64));
}

/** We refuse more: unknown values of most enums, and a wire type that doesn't fit, as etcd does. */
function checkBytes(message: AnyMessage, bytes: Uint8Array): "read" | "refused" {
  const ours = message.decode(bytes);
  if (ours === undefined) return "refused";
  assert.deepEqual(message.decode(message.encode(ours)), ours, message.name);
  const schema = schemaOf(message);
  const known = forPeer(schema, bytes, omittedIn(message));
  if (needsMerging(schema, known)) return "read";
  const theirs = peer.fromBinary(schema, known, { readUnknownFields: false });
  assert.deepEqual(message.decode(peer.toBinary(schema, theirs)), ours, message.name);
  return "read";
}

/**
 * The same message in a form that the peer reads as we do. It refuses tags that are padded beyond
 * five bytes, and knows the `omitted` fields, which get an unknown number instead.
 */
function forPeer(
  schema: peer.DescMessage,
  bytes: Uint8Array,
  omitted: readonly number[] = [],
): Uint8Array {
  const writer = new BinaryWriter();
  let groups = 0;
  for (const reader = new BinaryReader(bytes); reader.pos < reader.len; ) {
    const tag = Number(reader.uint64());
    const [number, wire] = [Math.floor(tag / 8), tag % 8];
    const isOmitted = omitted.includes(number);
    writer.tag(isOmitted ? 1000 + number : number, wire);
    const inner = schema.fields.find((one) => one.number === number)?.message;
    if (wire === WireType.StartGroup) groups++;
    else if (wire === WireType.EndGroup) groups--;
    else if (inner === undefined || isOmitted || groups > 0) writer.raw(reader.skip(wire, number));
    else writer.bytes(forPeer(inner, reader.bytes()));
  }
  return writer.finish();
}

function omittedIn(message: AnyMessage): number[] {
  const ours = fieldsOf(message).map(([, { number }]) => number);
  return schemaOf(message).fields.flatMap(({ number }) => (ours.includes(number) ? [] : [number]));
}

/** A single message is there twice, of which we take the last one: see `optional`. */
function needsMerging(schema: peer.DescMessage, bytes: Uint8Array): boolean {
  const seen = new Set<number>();
  for (const reader = new BinaryReader(bytes); reader.pos < reader.len; ) {
    const [number, wire] = reader.tag();
    const field = schema.fields.find((one) => one.number === number);
    if (field?.message === undefined) reader.skip(wire, number);
    else if (field.fieldKind === "message" && seen.has(number)) return true;
    else if (needsMerging(field.message, reader.bytes())) return true;
    seen.add(number);
  }
  return false;
}
