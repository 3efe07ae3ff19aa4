/** All messages, and what their tables say. */

import * as authRequests from "../src/protobuf/auth-requests.ts";
import * as authResponses from "../src/protobuf/auth-responses.ts";
import type { Field } from "../src/protobuf/field.ts";
import { KEY_VALUE } from "../src/protobuf/key-value.ts";
import { type Converted, Message } from "../src/protobuf/message.ts";
import * as queries from "../src/protobuf/queries.ts";
import * as requests from "../src/protobuf/requests.ts";
import * as responses from "../src/protobuf/responses.ts";
import type { Enumeration, ProtoType, Scalar } from "../src/protobuf/scalar.ts";

/** The types of a message's values are lost here, because tests treat all messages alike. */
export type AnyMessage = Message<Record<string, unknown>>;
export type AnyType =
  | AnyMessage
  | Converted<Record<string, unknown>, unknown>
  | Scalar<unknown>
  | Enumeration<string>;

export const TABLES: readonly object[] = [
  requests,
  responses,
  { KEY_VALUE },
  queries,
  authRequests,
  authResponses,
  authRequests.AUTH_COMMANDS,
  authRequests.AUTH_QUERIES,
  authResponses.AUTH_ANSWERS,
];

export const MESSAGES = messagesIn(TABLES);

/** The messages that these modules or objects have. */
export function messagesIn(tables: readonly object[]): readonly AnyMessage[] {
  const values: unknown[] = tables.flatMap((table) => Object.values(table));
  return values.filter((one): one is AnyMessage => one instanceof Message);
}

/** The fields that are part of the message, with their properties. */
export function fieldsOf({ fields }: AnyMessage): [string, Field<unknown>][] {
  return Object.entries(fields).filter(([, { number }]) => number > 0);
}

export function typeOf(field: Field<unknown>): AnyType {
  return field.type as ProtoType<unknown> as AnyType;
}

export function isRepeated({ absent }: Field<unknown>): boolean {
  return Array.isArray(absent);
}

/** `message` and all messages inside it. */
export function withInner(message: AnyMessage, found = new Set<AnyMessage>()): Set<AnyMessage> {
  if (found.has(message)) return found;
  found.add(message);
  for (const [, field] of fieldsOf(message)) {
    const type = typeOf(field);
    if (type instanceof Message) withInner(type, found);
    else if ("message" in type) withInner(type.message(), found);
  }
  return found;
}
