/**
 * Commands in the log: a byte for the kind, then the request as a client of etcd encodes it. If the
 * command has a caller, all this is in a message with the caller, after a byte that is 0.
 */

import type { Caller } from "../auth/auth-request.ts";
import { mapPuts } from "../map-puts.ts";
import type { Command, Compare, LeaseGrantRequest } from "../request.ts";
import { AUTH_COMMANDS } from "./auth-requests.ts";
import { constant, optional, repeated, single } from "./field.ts";
import { Message } from "./message.ts";
import { ProtoWriter } from "./proto-writer.ts";
import {
  ALARM_REQUEST,
  COMPACTION_REQUEST,
  DELETE_RANGE_REQUEST,
  LEASE_GRANT_REQUEST,
  LEASE_KEEP_ALIVE_REQUEST,
  LEASE_REVOKE_REQUEST,
  PUT_REQUEST,
  type RequestOf,
  TXN_REQUEST,
} from "./requests.ts";
import { BOOL, BYTES, LEASE_ID, STRING, UINT64 } from "./scalar.ts";

type Kind = Command["kind"];
type Txn = Extract<Command, { readonly kind: "txn" }>;

/** The first byte is the position in this list, from 1. */
const KINDS: readonly Kind[] = [
  "put",
  "delete-range",
  "txn",
  "compact",
  "lease-grant",
  "lease-revoke",
  "lease-keep-alive",
  "alarm",
  "auth-enable",
  "auth-disable",
  "user-add",
  "user-delete",
  "user-change-password",
  "user-grant-role",
  "user-revoke-role",
  "role-add",
  "role-delete",
  "role-grant-permission",
  "role-revoke-permission",
  "lease-renew",
];

const LEASE_RUN: Message<RequestOf<"lease-renew">["runs"][number]> = new Message("LeaseRun", {
  id: single(1, "ID", LEASE_ID),
  count: single(2, "count", UINT64),
});

/** Only in the log: it isn't a message of etcd. */
const LEASE_RENEW_REQUEST: Message<RequestOf<"lease-renew">> = new Message("LeaseRenewRequest", {
  kind: constant("lease-renew"),
  runs: repeated(1, "runs", LEASE_RUN),
});

const MESSAGES: { readonly [K in Kind]: Message<RequestOf<K>> } = {
  put: PUT_REQUEST,
  "delete-range": DELETE_RANGE_REQUEST,
  txn: TXN_REQUEST,
  compact: COMPACTION_REQUEST,
  "lease-grant": LEASE_GRANT_REQUEST,
  "lease-revoke": LEASE_REVOKE_REQUEST,
  "lease-keep-alive": LEASE_KEEP_ALIVE_REQUEST,
  "lease-renew": LEASE_RENEW_REQUEST,
  alarm: ALARM_REQUEST,
  ...AUTH_COMMANDS,
};

const CALLER: Message<Caller> = new Message("Caller", {
  user: single(1, "user", STRING),
  authRevision: single(2, "auth_revision", UINT64),
});

/** The caller is encoded, so that it need not be decoded to get the command. */
const CALLED: Message<{ readonly caller: Uint8Array; readonly command: Uint8Array }> = new Message(
  "Called",
  { caller: single(1, "caller", BYTES), command: single(2, "command", BYTES) },
);
const CALLED_KIND = 0;

const GRANT: Message<LeaseGrantRequest> = new Message("Grant", {
  ttl: single(1, "TTL", UINT64),
  id: single(2, "ID", LEASE_ID),
});

/** Only in the log. It has a kind of its own, so that no request of etcd can have its extras. */
const TTL_TXN: Message<Txn> = new Message("TtlTxn", {
  ...TXN_REQUEST.fields,
  ttlsMs: repeated(4, "ttls_ms", UINT64),
  grant: optional(5, "grant", GRANT),
  revoke: optional(6, "revoke", LEASE_ID),
  isOfProgram: optional(7, "is_of_program", BOOL),
  sharedValue: optional(8, "shared_value", BYTES),
});
const TTL_TXN_KIND = 127;
/** The short form in which releases 0.6 to 0.10 have logged a put unless `mayBeMark`. */
const GUARDED_PUT_KIND = 126;

const output = new ProtoWriter();

/** Whether it is a transaction with fields that need cluster format 6. */
export function hasExtras(command: Command): boolean {
  return (
    command.kind === "txn" && (command.ttlsMs ?? command.grant ?? command.revoke) !== undefined
  );
}

/** The command without the fields that a client sends beside it. */
export function withoutExtras(command: Command): Command {
  if (command.kind !== "txn") return command;
  const { kind, compare, success, failure } = command;
  return { kind, compare, success, failure };
}

export function encodeCommand(command: Command): Uint8Array {
  output.reset();
  const isExtended = command.kind === "txn" && (command.isOfProgram === true || hasExtras(command));
  if (isExtended) TTL_TXN.writeFields(output, withPutValues(command, undefined));
  else writeRequest(command.kind, command);
  output.varint(isExtended ? TTL_TXN_KIND : KINDS.indexOf(command.kind) + 1, 0);
  return output.take();
}

/** The command with a request that a client has encoded. The next command overwrites it. */
export function commandOf(kind: Kind, request: Uint8Array): Uint8Array {
  output.reset();
  output.raw(request);
  output.varint(KINDS.indexOf(kind) + 1, 0);
  return output.view();
}

/** Adds the caller to an encoded command. */
export function withCaller(command: Uint8Array, caller: Caller): Uint8Array {
  const called = CALLED.encode({ caller: CALLER.encode(caller), command });
  const bytes = new Uint8Array(1 + called.length);
  bytes[0] = CALLED_KIND;
  bytes.set(called, 1);
  return bytes;
}

/**
 * Undefined if the kind is unknown or the request is invalid. The byte strings of the command are
 * views of `bytes`, so they keep all of it in memory.
 */
export function decodeCommand(bytes: Uint8Array): Command | undefined {
  const plain = bytes[0] === CALLED_KIND ? CALLED.decode(bytes, 1)?.command : bytes;
  if (plain?.[0] === TTL_TXN_KIND) {
    const txn = TTL_TXN.decode(plain, 1);
    return txn && withPutValues(txn, txn.sharedValue);
  }
  if (plain?.[0] === GUARDED_PUT_KIND) {
    const put = PUT_REQUEST.decode(plain, 1);
    return put && { kind: "txn", compare: mayBeMark(put.key), success: [], failure: [put] };
  }
  const kind = KINDS[(plain?.[0] ?? 0) - 1];
  return plain && kind && MESSAGES[kind].decode(plain, 1);
}

/** Like `decodeCommand`, but also undefined if it has a caller: see `Message.decodeKnown`. */
export function decodeKnownCommand(bytes: Uint8Array): Command | undefined {
  const kind = KINDS[(bytes[0] ?? 0) - 1];
  return kind && MESSAGES[kind].decodeKnown(bytes.subarray(1));
}

/** The kind of an encoded command, without reading its request. */
export function decodeKind(bytes: Uint8Array): Kind | undefined {
  const first = (bytes[0] === CALLED_KIND ? CALLED.decode(bytes, 1)?.command : bytes)?.[0] ?? 0;
  // The forms of a transaction that only the log has are numbered beyond the list.
  return first > KINDS.length ? "txn" : KINDS[first - 1];
}

/** The caller of an encoded command, if it has one. */
export function decodeCaller(bytes: Uint8Array): Caller | undefined {
  const called = bytes[0] === CALLED_KIND ? CALLED.decode(bytes, 1) : undefined;
  return called && CALLER.decode(called.caller);
}

/** Gives each put this value, if the transaction has a shared one. */
function withPutValues(txn: Txn, value: Uint8Array | undefined): Txn {
  return txn.sharedValue === undefined ? txn : mapPuts(txn, (put) => ({ ...put, value }));
}

function writeRequest<K extends Kind>(kind: K, request: RequestOf<K>): void {
  MESSAGES[kind].writeFields(output, request);
}

/** The conditions of such a put: the key has a lease, and its value begins like a JSON string. */
function mayBeMark(key: Uint8Array): readonly Compare[] {
  return [
    { key, result: "greater", target: "lease", operand: 0n },
    { key, result: "greater", target: "value", operand: Uint8Array.of(0x22) },
    { key, result: "less", target: "value", operand: Uint8Array.of(0x23) },
  ];
}
