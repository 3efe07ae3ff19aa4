/**
 * Checks the arguments of `kv`, and turns them into requests for the store. Requests have copies
 * of all bytes. All checks throw `ConfigError`.
 */

import type { Compare, KeyRange, Operation } from "@holdfast/kv";
import { compareBytes, keyAfter, TTL_LEASE } from "@holdfast/kv";
import { ConfigError } from "@holdfast/raft";
import { checkTtl } from "../keyspace/call-options.ts";
import { NO_KEY } from "../keyspace/hidden-keys.ts";
import type { Write } from "../keyspace/key-space.ts";
import { bytesOf, pooledBytesOf } from "../keyspace/keys.ts";
import { checkNames, isRecord, shown } from "../known-options.ts";
import { HeldLease, type Lease } from "../locks/lease.ts";
import {
  type Keys,
  type KvCondition,
  KvItem,
  type KvOperation,
  type KvPutOptions,
  type KvTransaction,
  type Text,
} from "./kv-types.ts";

/** Collects what the puts of a write need, in their order. */
interface Needs {
  readonly leases: HeldLease[];
  readonly ttlsMs: number[];
}

const VERBS = ["put", "delete", "list"] as const;

export function writeOf(transaction: KvTransaction): Write {
  checkFields("transaction", transaction, ["if", "do", "else"]);
  const needs: Needs = { leases: [], ttlsMs: [] };
  const txn = {
    compare: listOf("if", transaction.if).map(compareOf),
    success: listOf("do", transaction.do).map((one) => operationOf(one, needs)),
    failure: listOf("else", transaction.else).map((one) => operationOf(one, needs)),
  };
  return { txn, leases: needs.leases, ttlsMs: needs.ttlsMs };
}

/** Like `writeOf` for one put, whose options are known to be an object without other fields. */
export function putWriteOf(key: Text, value: Text, options: KvPutOptions): Write {
  const needs: Needs = { leases: [], ttlsMs: [] };
  const txn = { success: [putOf(key, value, options, needs)] };
  return { txn, leases: needs.leases, ttlsMs: needs.ttlsMs };
}

/** `check` sees the key or the prefix. */
export function rangeOf(keys: Keys, check?: typeof whole): KeyRange {
  if (!isRecord(keys) || isBytes(keys))
    return { key: toBytes(check?.(keys as Text) ?? (keys as Text)) };
  checkNames(keys, ["prefix"]);
  const key = toBytes(check?.(keys.prefix, "prefix") ?? keys.prefix, "prefix");
  // The first key after all that begin with the prefix: its last byte that can grow does.
  const end = key.findLastIndex((byte) => byte < 0xff);
  if (end < 0)
    return { key: key.length === 0 ? Uint8Array.of(0) : key, rangeEnd: Uint8Array.of(0) };
  const rangeEnd = key.slice(0, end + 1);
  rangeEnd[end] = (rangeEnd[end] ?? 0) + 1;
  return { key, rangeEnd };
}

/** The keys of a range from `rangeOf` that come after `last`. */
export function rangeAfter(range: KeyRange, last: Text): KeyRange {
  const key = keyAfter(toBytes(last, "after"));
  if (compareBytes(key, range.key) <= 0) return range;
  return range.rangeEnd === undefined ? { key: NO_KEY } : { key, rangeEnd: range.rangeEnd };
}

export function toBytes(text: Text, field = "key"): Uint8Array {
  if (typeof text === "string") return bytesOf(text);
  // Not `slice`, which doesn't copy a Buffer.
  if (isBytes(text)) return new Uint8Array(text);
  throw new ConfigError(field, `must be text or bytes, got ${shown(text)}`);
}

/** A whole number, 0 or more. */
export function countOf(field: string, count: number): number {
  if (Number.isSafeInteger(count) && count >= 0) return count;
  throw new ConfigError(field, `must be a whole number, 0 or more, got ${shown(count)}`);
}

/** Throws `ConfigError` for a lease that this library hasn't made. */
export function heldLease(lease: Lease): HeldLease {
  if (lease instanceof HeldLease) return lease;
  throw new ConfigError(
    "lease",
    `must come from lock, lead, once or kv.lease, got ${shown(lease)}`,
  );
}

function compareOf(condition: KvCondition): Compare {
  // An item has the type of a condition.
  if (condition instanceof KvItem)
    return compareOf({ key: condition.keyBytes, value: condition.bytes });
  checkFields("condition", condition, ["key", "value", "revision"]);
  const key = toBytes(whole(condition.key));
  const { value, revision } = condition as { readonly value?: Text; readonly revision?: number };
  if (value !== undefined && revision === undefined) {
    return { key, target: "value", result: "equal", operand: toBytes(value, "value") };
  }
  if (revision !== undefined && value === undefined) {
    return { key, target: "mod", result: "equal", operand: countOf("revision", revision) };
  }
  throw new ConfigError("condition", "must have either value or revision; use two for both");
}

function operationOf(operation: KvOperation, needs: Needs): Operation {
  checkFields("operation", operation, [...VERBS, "value", "lease", "ttlMs"]);
  const verbs = VERBS.filter((verb) => verb in operation);
  if (verbs.length !== 1) {
    const got = verbs.join(" and ") || "none";
    throw new ConfigError("operation", `must have one of ${VERBS.join(", ")}, got ${got}`);
  }
  if (!("put" in operation)) {
    checkNames(operation, verbs);
    if ("delete" in operation) return { kind: "delete-range", ...rangeOf(operation.delete, whole) };
    const range = rangeOf(operation.list);
    // `kv.list` finds nothing at the empty key, but the store refuses it in a transaction.
    return { kind: "range", ...(range.key.length > 0 ? range : { key: NO_KEY }) };
  }
  return putOf(operation.put, operation.value, operation, needs);
}

function putOf(key: Text, value: Text, { lease, ttlMs }: KvPutOptions, needs: Needs): Operation {
  const put = {
    kind: "put",
    key: toBytes(whole(key)),
    value: typeof value === "string" ? pooledBytesOf(value) : toBytes(value, "value"),
  } as const;
  if (ttlMs !== undefined) {
    if (lease !== undefined) throw new ConfigError("ttlMs", "can't be used with lease: choose one");
    checkTtl(ttlMs);
    needs.ttlsMs.push(ttlMs);
    return { ...put, lease: TTL_LEASE };
  }
  if (lease === undefined) return put;
  const held = heldLease(lease);
  needs.leases.push(held);
  return { ...put, lease: held.id };
}

/** Half of a surrogate pair is encoded as U+FFFD, so a write of such a key would hit another. */
function whole(key: Text, field = "key"): Text {
  if (typeof key !== "string" || !/\p{Surrogate}/u.test(key)) return key;
  throw new ConfigError(field, `must not have half of a surrogate pair, got ${shown(key)}`);
}

function checkFields(field: string, value: object, names: readonly string[]): void {
  if (!isRecord(value)) throw new ConfigError(field, `must be an object, got ${shown(value)}`);
  checkNames(value, names);
}

/** Holes become undefined, so that they are refused. */
function listOf<T>(field: string, list: readonly T[] = []): T[] {
  if (Array.isArray(list)) return Array.from(list);
  throw new ConfigError(field, `must be an array, got ${shown(list)}`);
}

/** Also from another realm. */
function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === "Uint8Array";
}
