/** What a server answers. The names and numbers are those of etcd's rpc.proto and kv.proto. */

import type { Alarm } from "../request.ts";
import type { KeyValue, OperationResponse } from "../response.ts";
import { choice, constant, type Field, optional, repeated, single, writeNumber } from "./field.ts";
import { KEY_VALUE } from "./key-value.ts";
import { converted, Message } from "./message.ts";
import type { ProtoWriter } from "./proto-writer.ts";
import { ALARM } from "./requests.ts";
import { BOOL, enumeration, INT64, LEASE_ID, STRING, UINT64 } from "./scalar.ts";

export interface ResponseHeader {
  readonly clusterId: number;
  readonly memberId: number;
  /** The revision of the store when it answered. */
  readonly revision: number;
  readonly raftTerm: number;
}

/** In responses inside a transaction, etcd sets only the revision of the header. */
export interface WithHeader {
  readonly header?: ResponseHeader | undefined;
}

/** The response to an operation of this kind. */
type ResponseOf<K extends OperationResponse["kind"]> = WithHeader &
  Extract<OperationResponse, { readonly kind: K }>;

/** Like the store's response, but those to the operations can have headers too. */
export interface TxnReply extends WithHeader {
  readonly kind: "txn";
  readonly succeeded: boolean;
  readonly responses: readonly OperationReply[];
}

/** `empty` answers an operation in which the client has set nothing. */
export type OperationReply =
  | ResponseOf<"range">
  | ResponseOf<"put">
  | ResponseOf<"delete-range">
  | TxnReply
  | { readonly kind: "empty" };

export interface LeaseReply extends WithHeader {
  readonly id: bigint;
  /** In s. */
  readonly ttl: number;
}

/** A change of a key. */
export interface Event {
  readonly type: "put" | "delete";
  /** A deleted key has only its name and `modRevision`. */
  readonly kv?: KeyValue | undefined;
  /** The key before the change. */
  readonly prevKv?: KeyValue | undefined;
}

const EVENT_TYPE = enumeration<Event["type"]>("EventType", { put: 0, delete: 1 }, "put");

export const EVENT: Message<Event> = new Message("Event", {
  type: single(1, "type", EVENT_TYPE),
  kv: optional(2, "kv", KEY_VALUE),
  prevKv: optional(3, "prev_kv", KEY_VALUE),
});

/** Each response has one, so it is written without the table of fields. */
class HeaderMessage extends Message<ResponseHeader> {
  override writeFields(writer: ProtoWriter, header: ResponseHeader): void {
    writeNumber(writer, 4, header.raftTerm, UINT64);
    writeNumber(writer, 3, header.revision);
    writeNumber(writer, 2, header.memberId, UINT64);
    writeNumber(writer, 1, header.clusterId, UINT64);
  }
}

const RESPONSE_HEADER: Message<ResponseHeader> = new HeaderMessage("ResponseHeader", {
  clusterId: single(1, "cluster_id", UINT64),
  memberId: single(2, "member_id", UINT64),
  revision: single(3, "revision", INT64),
  raftTerm: single(4, "raft_term", UINT64),
});

/** The first field of each response. */
export const HEADER: Field<ResponseHeader | undefined> = optional(1, "header", RESPONSE_HEADER);

export const RANGE_RESPONSE: Message<ResponseOf<"range">> = new Message("RangeResponse", {
  kind: constant("range"),
  header: HEADER,
  kvs: repeated(2, "kvs", KEY_VALUE),
  more: single(3, "more", BOOL),
  count: single(4, "count", INT64),
});

export const PUT_RESPONSE: Message<ResponseOf<"put">> = new Message("PutResponse", {
  kind: constant("put"),
  header: HEADER,
  prevKv: optional(2, "prev_kv", KEY_VALUE),
});

export const DELETE_RANGE_RESPONSE: Message<ResponseOf<"delete-range">> = new Message(
  "DeleteRangeResponse",
  {
    kind: constant("delete-range"),
    header: HEADER,
    deleted: single(2, "deleted", INT64),
    prevKvs: repeated(3, "prev_kvs", KEY_VALUE),
  },
);

/** In our objects, the members of the oneof are distinguished by their `kind`. */
const OPERATION_REPLY = converted(() => RESPONSE_OP, replyOf, responseOpOf);

export const TXN_RESPONSE: Message<TxnReply> = new Message("TxnResponse", {
  kind: constant("txn"),
  header: HEADER,
  succeeded: single(2, "succeeded", BOOL),
  responses: repeated(3, "responses", OPERATION_REPLY),
});

interface ResponseOp {
  readonly range?: ResponseOf<"range"> | undefined;
  readonly put?: ResponseOf<"put"> | undefined;
  readonly deleteRange?: ResponseOf<"delete-range"> | undefined;
  readonly txn?: TxnReply | undefined;
}

const RESPONSE_OP: Message<ResponseOp> = new Message("ResponseOp", {
  range: choice(1, "response_range", RANGE_RESPONSE),
  put: choice(2, "response_put", PUT_RESPONSE),
  deleteRange: choice(3, "response_delete_range", DELETE_RANGE_RESPONSE),
  txn: choice(4, "response_txn", TXN_RESPONSE),
});

export const COMPACTION_RESPONSE: Message<WithHeader> = new Message("CompactionResponse", {
  header: HEADER,
});

/** `error` is empty: refusals are errors of gRPC. */
export const LEASE_GRANT_RESPONSE: Message<LeaseReply & { readonly error?: string | undefined }> =
  new Message("LeaseGrantResponse", {
    header: HEADER,
    id: single(2, "ID", LEASE_ID),
    ttl: single(3, "TTL", INT64),
    error: single(4, "error", STRING),
  });

export const LEASE_REVOKE_RESPONSE: Message<WithHeader> = new Message("LeaseRevokeResponse", {
  header: HEADER,
});

export const LEASE_KEEP_ALIVE_RESPONSE: Message<LeaseReply> = new Message(
  "LeaseKeepAliveResponse",
  { header: HEADER, id: single(2, "ID", LEASE_ID), ttl: single(3, "TTL", INT64) },
);

export const ALARM_RESPONSE: Message<WithHeader & { readonly alarms: readonly Alarm[] }> =
  new Message("AlarmResponse", { header: HEADER, alarms: repeated(2, "alarms", ALARM) });

function replyOf({ range, put, deleteRange, txn }: ResponseOp): OperationReply {
  return range ?? put ?? deleteRange ?? txn ?? { kind: "empty" };
}

function responseOpOf(reply: OperationReply): ResponseOp {
  switch (reply.kind) {
    case "range":
      return { range: reply };
    case "put":
      return { put: reply };
    case "delete-range":
      return { deleteRange: reply };
    case "txn":
      return { txn: reply };
    case "empty":
      return {};
  }
}
