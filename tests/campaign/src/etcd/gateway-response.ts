/** The answers of a store in the format of etcd's JSON gateway, so that both can be compared. */

import {
  type AuthAnswer,
  type CommandResponse,
  type RangeResponse,
  type StoreErrorCode,
  type StoreErrorStatus,
  storeErrorStatus,
  storeErrorText,
} from "@holdfast/kv";
import {
  ALARM_RESPONSE,
  AUTH_ANSWERS,
  AUTH_COMMAND_RESPONSE,
  COMPACTION_RESPONSE,
  DELETE_RANGE_RESPONSE,
  LEASE_GRANT_RESPONSE,
  LEASE_KEEP_ALIVE_RESPONSE,
  LEASE_REVOKE_RESPONSE,
  PUT_RESPONSE,
  RANGE_RESPONSE,
  type ResponseHeader,
  repliesOf,
  TXN_RESPONSE,
} from "@holdfast/kv/internal";
import { toBase64 } from "./gateway-request.ts";

const STATUS_CODES: Readonly<Record<StoreErrorStatus, number>> = {
  "invalid-argument": 3,
  "not-found": 5,
  "permission-denied": 7,
  "resource-exhausted": 8,
  "failed-precondition": 9,
  "out-of-range": 11,
  "data-loss": 15,
};

export function errorBody(error: StoreErrorCode): object {
  const text = storeErrorText(error);
  return { error: text, message: text, code: STATUS_CODES[storeErrorStatus(error)] };
}

export function responseBody(
  response: Exclude<CommandResponse, { readonly kind: "refused" }> | ReadBody,
): object {
  const answer = { ...response, header: headerOf(response.revision) };
  switch (answer.kind) {
    case "range":
      return RANGE_RESPONSE.toJson(answer, toBase64);
    case "put":
      return PUT_RESPONSE.toJson(answer, toBase64);
    case "delete-range":
      return DELETE_RANGE_RESPONSE.toJson(answer, toBase64);
    case "txn": {
      const responses = repliesOf(answer, answer.revision);
      return TXN_RESPONSE.toJson({ ...answer, responses }, toBase64);
    }
    case "lease-grant":
      return LEASE_GRANT_RESPONSE.toJson(answer, toBase64);
    case "lease-keep-alive":
      return LEASE_KEEP_ALIVE_RESPONSE.toJson(answer, toBase64);
    case "compact":
      return COMPACTION_RESPONSE.toJson(answer, toBase64);
    case "lease-revoke":
      return LEASE_REVOKE_RESPONSE.toJson(answer, toBase64);
    case "alarm":
      // Without a header, as in etcd.
      return ALARM_RESPONSE.toJson({ alarms: answer.alarms }, toBase64);
    case "user-get":
      return AUTH_ANSWERS["user-get"].toJson(answer, toBase64);
    case "user-list":
      return AUTH_ANSWERS["user-list"].toJson(answer, toBase64);
    case "role-get":
      return AUTH_ANSWERS["role-get"].toJson(answer, toBase64);
    case "role-list":
      return AUTH_ANSWERS["role-list"].toJson(answer, toBase64);
    default:
      return AUTH_COMMAND_RESPONSE.toJson(answer, toBase64);
  }
}

/** A read from the current state. `revision` is that of the store. */
export type ReadBody = { readonly revision: number } & (
  | ({ readonly kind: "range" } & RangeResponse)
  | AuthAnswer
  | { readonly kind: "authenticate" }
);

/**
 * Removes what only etcd has: the ids of cluster and member, the term, tokens, and the frame of a
 * stream.
 */
export function comparable(body: unknown): unknown {
  const { result } = body as { readonly result?: unknown };
  const { token: _, ...message } = (result ?? body) as {
    readonly header?: { readonly revision?: string };
    readonly token?: string;
  };
  if (message.header === undefined) return message;
  const { revision } = message.header;
  return { ...message, header: revision === undefined ? {} : { revision } };
}

/** Without what only etcd has. */
function headerOf(revision: number): ResponseHeader {
  return { clusterId: 0, memberId: 0, revision, raftTerm: 0 };
}
