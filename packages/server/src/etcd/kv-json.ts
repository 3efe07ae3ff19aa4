/** Responses about keys, as JSON. They can be large, so they are sent in parts. */

import type { OperationReply } from "@holdfast/kv";
import type { StreamedRange } from "@holdfast/member";
import {
  headerJson,
  type JsonParts,
  listJson,
  objectJson,
  pairJson,
  pairsJson,
} from "../http/response-json.ts";

export type Reply = Exclude<OperationReply, { readonly kind: "empty" }>;
export type RangeReply = Pick<Reply, "header"> & Omit<StreamedRange, "revision" | "heldBytes">;

/** The name that the response to an operation has in that to a transaction. */
const NAMES = {
  range: "response_range",
  put: "response_put",
  "delete-range": "response_delete_range",
  txn: "response_txn",
} as const;

/** Fields that are undefined are left out. */
export function rangeBody({ header, kvs, bytes, more, count }: RangeReply): object {
  return {
    header: header && headerJson(header),
    kvs: bytes > 0 ? pairsJson(kvs) : undefined,
    more: more || undefined,
    count: count > 0 ? String(count) : undefined,
  };
}

export function replyBody(reply: Reply): object {
  const header = reply.header && headerJson(reply.header);
  switch (reply.kind) {
    case "range":
      return rangeBody({ ...reply, bytes: reply.kvs.length });
    case "put":
      return { header, prev_kv: reply.prevKv && pairJson(reply.prevKv) };
    case "delete-range":
      return {
        header,
        deleted: reply.deleted > 0 ? String(reply.deleted) : undefined,
        prev_kvs: reply.prevKvs.length > 0 ? pairsJson(reply.prevKvs) : undefined,
      };
    case "txn": {
      const responses = reply.responses.map(operationJson);
      return {
        header,
        succeeded: reply.succeeded || undefined,
        responses: responses.length > 0 ? listJson(responses) : undefined,
      };
    }
  }
}

function operationJson(reply: OperationReply): JsonParts {
  if (reply.kind === "empty") return objectJson({});
  return objectJson({ [NAMES[reply.kind]]: objectJson(replyBody(reply)) });
}
