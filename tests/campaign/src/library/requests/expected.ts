/** What the recipe `requests` expects: the model's answers, and errors for unreadable bodies. */

import { type Command, checkRequest, type Operation, storeErrorText } from "@holdfast/kv";
import { DEFAULT_LIMITS } from "@holdfast/server";
import type { NaiveStore } from "@holdfast/testkit";
import type { UnaryRequest } from "../../etcd/request.ts";
import type { Body } from "./wire-client.ts";

const NESTED = `${'{"success":[{"request_txn":'.repeat(40)}{}${"}]}".repeat(40)}`;
const hex = (digits: string): Uint8Array => Buffer.from(digits, "hex");

/** Each row has a part of the error's message. */
export const UNREADABLE: readonly (readonly [UnaryRequest["kind"], Body, error: string])[] = [
  ["put", '{"key":"YQ=="', "The message must be valid JSON"],
  ["put", "[]", "The message must be an object"],
  ["put", '{"key":[97],"value":7}', "Field value must be base64 text"],
  ["put", '{"key":"YQ==","lease":9223372036854775808}', "Field lease must be a whole number"],
  ["range", '{"key":"YQ==","sort_order":"UP"}', "Field sort_order must be one of"],
  ["txn", '{"success":{}}', "Field success must be a list"],
  ["txn", '{"success":[{"request_put":{},"request_txn":{}}]}', "success[0] must have only one of"],
  ["txn", `{"compare":[${"{},".repeat(10_001)}{}]}`, "must have fewer fields"],
  ["txn", NESTED, "must be less deep"],
  // After the key "a" come a value and 64 bits that are cut short, wire type 7, a varint of 11
  // bytes, a lease that is not a varint, and a group that never ends.
  ...["120578", "a10601", "a706", `18${"ff".repeat(10)}01`, "1a00", "a306"].map(
    (rest) => ["put", hex(`0a0161${rest}`), "not protobuf"] as const,
  ),
  // The name is not UTF-8.
  ["role-add", hex("0a02c328"), "not protobuf"],
  // The last member of a oneof counts, so a range without a key replaces a valid put.
  ["txn", hex("120712030a01610a00"), "key is not provided"],
];

/** Applies the request to the model. Its time doesn't pass, so no lease with keys may be short. */
export function answerOf(model: NaiveStore, request: UnaryRequest): object {
  const answer = outcomeOf(model, request);
  if (typeof answer === "string") return { error: storeErrorText(answer) };
  return "error" in answer ? { error: storeErrorText(answer.error) } : answer;
}

/** The content of a response, without headers and defaults, and with its fields in order. */
export function contentOf(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("latin1");
  if (Array.isArray(value)) return value.map(contentOf);
  if (typeof value !== "object" || value === null) return String(value);
  const fields = Object.entries(value)
    .filter(([name, field]) => field && !["header", "kind", "revision"].includes(name))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(fields.map(([name, field]) => [name, contentOf(field)]));
}

/** The model takes only requests that pass `checkRequest`, which `npm run etcd` verifies. */
function outcomeOf(model: NaiveStore, request: UnaryRequest) {
  const { operationsMax } = DEFAULT_LIMITS;
  switch (request.kind) {
    case "range":
      return checkRequest(request, operationsMax) ?? model.range(request);
    case "put":
    case "delete-range":
    case "txn":
      return checkRequest(request, operationsMax) ?? model.apply(current(request) as Command, 0);
    case "role-list":
      return model.auth.answer(request, undefined);
    default:
      return model.apply(request as Command, 0);
  }
}

/** For a client, a negative revision is the current one, also inside a transaction. */
function current(one: Operation): Operation {
  if (one.kind === "range" && (one.revision ?? 0) < 0) return { ...one, revision: 0 };
  if (one.kind !== "txn") return one;
  return { ...one, success: one.success?.map(current), failure: one.failure?.map(current) };
}
