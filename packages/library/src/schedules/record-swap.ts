/** The one way in which the record of a schedule is written: a compare-and-swap. */

import type { CommandResponse, Compare, KeyValue, Operation, TxnRequest } from "@holdfast/kv";
import { decodeUtf8, keyText, MARK_LEASE_MIN, TTL_MAX_S } from "@holdfast/kv";
import { assert } from "@holdfast/raft";
import { startsWith } from "@holdfast/replica";
import { NotDone } from "../errors.ts";
import { bytesOf } from "../keyspace/keys.ts";
import { answerOf, isRefusal } from "../keyspace/store-answer.ts";
import { excerpt, type TextLimit } from "../locks/excerpt.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { decodeRecord, type ScheduleRecord, type Stored, storedIn } from "./record.ts";
import { historyKeys, RECORD_KEYS, recordKey, slotKey } from "./record-keys.ts";

/** Only keys with a lease are hidden, so all records share one that lasts for centuries. */
const GRANT = { kind: "lease-grant", id: MARK_LEASE_MIN, ttl: TTL_MAX_S } as const;
/** A larger value counts as data, which a full store refuses. */
const RECORD_BYTES_MAX = 1024;
/** Leaves a few words of an error. */
const MESSAGE_BYTES_MIN = 30;

/** A row of the history, and its slot. */
export interface SlotWrite {
  readonly slot: string;
  readonly json: string;
}

/** The next state of a record, and the rows that its history gains with it. */
export interface Update {
  readonly record: ScheduleRecord;
  readonly rows?: readonly SlotWrite[] | undefined;
}

/** A write that takes effect only if the record is still as `before`, and `guard` holds. */
export interface Swap extends Update {
  readonly name: string;
  readonly before: Stored;
  readonly guard?: Compare | undefined;
  /** Further writes that take effect with it. */
  readonly also?: readonly Operation[];
}

/** Resolves with what the store has afterwards. Rejects with `Refused`, `NotDone` or `Unknown`. */
export async function swapRecord(
  store: StorePort,
  swap: Swap,
  limits: CallOptions,
): Promise<Stored & { readonly isWritten: boolean }> {
  const { name, before, guard, rows = [], also = [] } = swap;
  const key = recordKey(name);
  const isSame: Compare = { key, target: "mod", result: "equal", operand: before.version };
  const { record, value } = encodeRecord(swap.record);
  const failure: Operation[] = [{ kind: "range", key }];
  const compare = guard === undefined ? [isSame] : [isSame, guard];
  const write = (history: readonly Operation[]): Promise<CommandResponse> => {
    const success = [{ kind: "put", key, value, lease: GRANT.id } as const, ...also, ...history];
    return withLease(store, { kind: "txn", compare, success, failure }, limits);
  };
  const response = await write(rows.map((row) => putOf(before.id, row))).catch((error: unknown) => {
    if (rows.length === 0 || !(error instanceof NotDone) || error.reason !== "no-space")
      throw error;
    // All of the history gives way, as it could show a time as failed that has just succeeded.
    return write([{ kind: "delete-range", ...historyKeys(before.id) }]);
  });
  const { succeeded, responses, revision } = answerOf("txn", response);
  if (succeeded)
    return { record, version: revision, id: before.id || revision, revision, isWritten: true };
  const [found] = responses;
  assert(found?.kind === "range", "schedule: the record is missing in the answer");
  return { ...storedIn(found.kvs[0], revision), isWritten: false };
}

/** For a text that takes at most this many bytes as JSON, with its quotes. */
export function jsonLimit(bytesMax: number): TextLimit {
  return { max: bytesMax - 2, sizeOf: (text) => jsonOf(text).length - 2 };
}

/**
 * Whether a transaction is a swap that only declares a schedule: it creates the record, or stores
 * when and where the next run is expected. `find` reads a key as it is before the transaction.
 */
export function isDeclaration(
  { compare, success }: TxnRequest,
  find: (key: Uint8Array) => KeyValue | undefined,
): boolean {
  const [isSame, put] = [compare?.[0], success?.length === 1 ? success[0] : undefined];
  if (put?.kind !== "put" || isSame?.target !== "mod" || !startsWith(put.key, RECORD_KEYS.key))
    return false;
  if (isSame.operand === 0) return true;
  const before = find(put.key);
  if (before === undefined || put.value === undefined) return false;
  // Processes that start together declare at once, and all swaps except the first have no effect.
  return before.modRevision !== isSame.operand || pastIn(before.value) === pastIn(put.value);
}

/** All that a record says about runs and about the requests of operators. */
function pastIn(stored: Uint8Array): string {
  // This runs when an entry is applied, so two records that aren't UTF-8 must stay different.
  const value = decodeUtf8(stored) === undefined ? bytesOf(keyText(stored)) : stored;
  const { next, plans, rules, runner, skipped, skips, ...past } = decodeRecord(value) ?? {};
  return JSON.stringify(past);
}

/** If many retries are waiting, the error makes way for them. The history has all of it. */
function encodeRecord(record: ScheduleRecord): { record: ScheduleRecord; value: Uint8Array } {
  const value = jsonOf(record);
  const { error } = record;
  const excess = value.length - RECORD_BYTES_MAX;
  if (excess <= 0 || typeof error?.message !== "string") return { record, value };
  const bytesMax = Math.max(MESSAGE_BYTES_MIN, jsonOf(error.message).length - excess);
  const message = excerpt(error.message, jsonLimit(bytesMax));
  const shorter = { ...record, error: { ...error, message } };
  const fitted = jsonOf(shorter).length > RECORD_BYTES_MAX ? withoutImpliedPlan(shorter) : shorter;
  const least = jsonOf(fitted).length > RECORD_BYTES_MAX ? withoutDetails(fitted) : fitted;
  return { record: least, value: jsonOf(least) };
}

/** Drops what the row of the last run has too, and the note that a retry may be withdrawn. */
function withoutDetails(record: ScheduleRecord): ScheduleRecord {
  const { last } = record;
  const brief = last && { ...last, holder: undefined, beganAt: undefined };
  return { ...record, last: brief, bulkRetry: undefined };
}

/**
 * Drops the plans if they only repeat `after` and `next`. That loses the intervals of a pause, but
 * it matters more that a full store still takes the record.
 */
function withoutImpliedPlan(record: ScheduleRecord): ScheduleRecord {
  const { plans = [], after, next } = record;
  const isImplied = plans.every((plan) => plan.since === after && plan.next === next);
  return isImplied ? { ...record, plans: undefined } : record;
}

async function withLease(
  store: StorePort,
  txn: TxnRequest & { readonly kind: "txn" },
  limits: CallOptions,
): Promise<CommandResponse> {
  const response = await store.execute(txn, limits);
  if (!isRefusal(response, "lease-not-found")) return response;
  const granted = await store.execute(GRANT, limits);
  if (!isRefusal(granted, "lease-exists")) answerOf("lease-grant", granted);
  return store.execute(txn, limits);
}

function putOf(id: number, { slot, json }: SlotWrite): Operation {
  return { kind: "put", key: slotKey(id, slot), value: bytesOf(json), lease: GRANT.id };
}

function jsonOf(value: unknown): Uint8Array {
  return bytesOf(JSON.stringify(value));
}
