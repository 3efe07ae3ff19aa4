/** Random messages of all kinds, made from their tables. */

import assert from "node:assert/strict";
import fc, { type Arbitrary } from "fast-check";
import type { Field } from "../src/protobuf/field.ts";
import { Message } from "../src/protobuf/message.ts";
import { WATCH_ID } from "../src/protobuf/scalar.ts";
import { type AnyMessage, type AnyType, fieldsOf, isRepeated, typeOf } from "./message-tables.ts";

/** Levels of messages inside each other. Enough for a transaction in a transaction. */
const DEPTH = 5;

const INT64 = fc.oneof(
  fc.integer({ min: -1, max: 300 }),
  fc.maxSafeInteger(),
  fc.constantFrom(2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 63, -(2 ** 63)),
);

const SCALARS: Readonly<Record<string, Arbitrary<unknown>>> = {
  int64: INT64,
  uint64: fc.oneof(INT64.map(Math.abs), fc.constant(2 ** 64)),
  uint32: fc.nat({ max: 2 ** 32 - 1 }),
  bool: fc.boolean(),
  string: fc.string({ unit: "binary" }),
  bytes: fc.uint8Array(),
};

const BIGINT = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });

export interface Sample {
  readonly message: AnyMessage;
  readonly value: Record<string, unknown>;
}

/** One of these messages and a value for it. */
export function samplesOf(messages: readonly AnyMessage[]): Arbitrary<Sample> {
  return fc.oneof(
    ...messages.map((message) =>
      valuesOf(message, DEPTH).map((value) => ({
        message,
        value,
        // What a failing test prints.
        [fc.toStringMethod]: () => `${message.name} ${fc.stringify(value)}`,
      })),
    ),
  );
}

export function valuesOf(message: AnyMessage, depth = DEPTH): Arbitrary<Record<string, unknown>> {
  const fields = fieldsOf(message);
  const choices = fields.filter(([, { isChoice }]) => isChoice).map(([property]) => property);
  const values = fields.map(([property, field]) => [property, fieldValues(field, depth)]);
  const blank = message.decode(new Uint8Array(0));
  return fc.tuple(fc.record(Object.fromEntries(values)), fc.nat()).map(([value, chosen]) => {
    const others = choices.filter((_, index) => index !== chosen % choices.length);
    return { ...blank, ...value, ...Object.fromEntries(others.map((one) => [one, undefined])) };
  });
}

function fieldValues(field: Field<unknown>, depth: number): Arbitrary<unknown> {
  const type = typeOf(field);
  if (depth === 0 && !("name" in type && type.name in SCALARS)) return fc.constant(field.absent);
  const values = typeValues(type, depth - 1);
  if (isRepeated(field)) return fc.array(values, { maxLength: 3 });
  return field.absent === undefined ? fc.option(values, { nil: undefined }) : values;
}

function typeValues(type: AnyType, depth: number): Arbitrary<unknown> {
  if (type instanceof Message) return valuesOf(type, depth);
  if ("message" in type) return valuesOf(type.message(), depth).map(type.toValue);
  if ("numbers" in type) return fc.constantFrom(...Object.keys(type.numbers));
  if (type === WATCH_ID) return fc.oneof(fc.maxSafeInteger(), fc.constant(2n ** 53n + 1n));
  if (typeof type.zero !== "bigint") return SCALARS[type.name] ?? assert.fail(type.name);
  return type.name === "int64" ? BIGINT : BIGINT.map((value) => BigInt.asUintN(64, value));
}
