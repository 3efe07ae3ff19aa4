/** The messages that clients send. The names and numbers are those of etcd's rpc.proto. */

import type { Alarm, AlarmRequest, Command, Operation, SortOrder, SortTarget } from "../request.ts";
import { COMPARE } from "./compare.ts";
import { choice, constant, repeated, single } from "./field.ts";
import { converted, Message } from "./message.ts";
import { BOOL, BYTES, enumeration, INT64, LEASE_ID, UINT64 } from "./scalar.ts";

/** The request of this kind. */
export type RequestOf<K extends (Operation | Command)["kind"]> = Extract<
  Operation | Exclude<Command, { readonly kind: "txn" }>,
  { readonly kind: K }
>;

const SORT_ORDER = enumeration<SortOrder>(
  "SortOrder",
  { none: 0, ascend: 1, descend: 2, unknown: 3 },
  "none",
  "unknown",
);

const SORT_TARGET = enumeration<SortTarget>(
  "SortTarget",
  { key: 0, version: 1, create: 2, mod: 3, value: 4, unknown: 5 },
  "key",
  "unknown",
);

export const RANGE_REQUEST: Message<RequestOf<"range">> = new Message(
  "RangeRequest",
  {
    kind: constant("range"),
    key: single(1, "key", BYTES),
    rangeEnd: single(2, "range_end", BYTES),
    limit: single(3, "limit", INT64),
    revision: single(4, "revision", INT64),
    sortOrder: single(5, "sort_order", SORT_ORDER),
    sortTarget: single(6, "sort_target", SORT_TARGET),
    serializable: single(7, "serializable", BOOL),
    keysOnly: single(8, "keys_only", BOOL),
    countOnly: single(9, "count_only", BOOL),
    minModRevision: single(10, "min_mod_revision", INT64),
    maxModRevision: single(11, "max_mod_revision", INT64),
    minCreateRevision: single(12, "min_create_revision", INT64),
    maxCreateRevision: single(13, "max_create_revision", INT64),
  },
  (blank) => ({ ...blank }),
);

export const PUT_REQUEST: Message<RequestOf<"put">> = new Message(
  "PutRequest",
  {
    kind: constant("put"),
    key: single(1, "key", BYTES),
    value: single(2, "value", BYTES),
    lease: single(3, "lease", LEASE_ID),
    prevKv: single(4, "prev_kv", BOOL),
    ignoreValue: single(5, "ignore_value", BOOL),
    ignoreLease: single(6, "ignore_lease", BOOL),
  },
  (blank) => ({ ...blank }),
);

export const DELETE_RANGE_REQUEST: Message<RequestOf<"delete-range">> = new Message(
  "DeleteRangeRequest",
  {
    kind: constant("delete-range"),
    key: single(1, "key", BYTES),
    rangeEnd: single(2, "range_end", BYTES),
    prevKv: single(3, "prev_kv", BOOL),
  },
);

/** In our objects, the members of the oneof are distinguished by their `kind`. */
const OPERATION = converted(() => REQUEST_OP, operationOf, requestOpOf);

export const TXN_REQUEST: Message<RequestOf<"txn">> = new Message(
  "TxnRequest",
  {
    kind: constant("txn"),
    compare: repeated(1, "compare", COMPARE),
    success: repeated(2, "success", OPERATION),
    failure: repeated(3, "failure", OPERATION),
  },
  (blank) => ({ ...blank }),
);

interface RequestOp {
  readonly range?: RequestOf<"range"> | undefined;
  readonly put?: RequestOf<"put"> | undefined;
  readonly deleteRange?: RequestOf<"delete-range"> | undefined;
  readonly txn?: RequestOf<"txn"> | undefined;
}

const REQUEST_OP: Message<RequestOp> = new Message(
  "RequestOp",
  {
    range: choice(1, "request_range", RANGE_REQUEST),
    put: choice(2, "request_put", PUT_REQUEST),
    deleteRange: choice(3, "request_delete_range", DELETE_RANGE_REQUEST),
    txn: choice(4, "request_txn", TXN_REQUEST),
  },
  (blank) => ({ ...blank }),
);

export const COMPACTION_REQUEST: Message<RequestOf<"compact">> = new Message("CompactionRequest", {
  kind: constant("compact"),
  revision: single(1, "revision", INT64),
  physical: single(2, "physical", BOOL),
});

export const LEASE_GRANT_REQUEST: Message<RequestOf<"lease-grant">> = new Message(
  "LeaseGrantRequest",
  { kind: constant("lease-grant"), ttl: single(1, "TTL", INT64), id: single(2, "ID", LEASE_ID) },
);

export const LEASE_REVOKE_REQUEST: Message<RequestOf<"lease-revoke">> = new Message(
  "LeaseRevokeRequest",
  { kind: constant("lease-revoke"), id: single(1, "ID", LEASE_ID) },
);

export const LEASE_KEEP_ALIVE_REQUEST: Message<RequestOf<"lease-keep-alive">> = new Message(
  "LeaseKeepAliveRequest",
  { kind: constant("lease-keep-alive"), id: single(1, "ID", LEASE_ID) },
);

const ALARM_TYPE = enumeration<Alarm["type"]>(
  "AlarmType",
  { none: 0, nospace: 1, corrupt: 2 },
  "none",
);

export const ALARM: Message<Alarm> = new Message("AlarmMember", {
  member: single(1, "memberID", UINT64),
  type: single(2, "alarm", ALARM_TYPE),
});

const ALARM_ACTION = enumeration<AlarmRequest["action"]>(
  "AlarmAction",
  { get: 0, activate: 1, deactivate: 2 },
  "get",
);

export const ALARM_REQUEST: Message<RequestOf<"alarm">> = new Message("AlarmRequest", {
  kind: constant("alarm"),
  action: single(1, "action", ALARM_ACTION),
  member: single(2, "memberID", UINT64),
  type: single(3, "alarm", ALARM_TYPE),
});

function operationOf({ range, put, deleteRange, txn }: RequestOp): Operation {
  return range ?? put ?? deleteRange ?? txn ?? { kind: "empty" };
}

function requestOpOf(operation: Operation): RequestOp {
  switch (operation.kind) {
    case "range":
      return { range: operation };
    case "put":
      return { put: operation };
    case "delete-range":
      return { deleteRange: operation };
    case "txn":
      return { txn: operation };
    case "empty":
      return {};
  }
}
