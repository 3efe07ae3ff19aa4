/** What the store keeps of a schedule: one key with JSON, however often it runs. */

import type { Compare, KeyRange, KeyValue, Operation, TxnRequest } from "@holdfast/kv";
import { TTL_MAX_S } from "@holdfast/kv/internal";
import { assert } from "@holdfast/raft/internal";
import { concatBytes, startsWith } from "@holdfast/replica/internal";
import { MARK_LEASE_MIN, markKey } from "../keyspace/hidden-keys.ts";
import { isRecord } from "../known-options.ts";
import { bytesOf, textOf } from "../recipes/keys.ts";
import { answerOf, isRefusal } from "../recipes/store-answer.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";

/** All times are in ms since 1970, by the clock of the process that wrote them. */
export interface ScheduleRecord {
  readonly createdAt: number;
  /** Due times up to this one have begun, or were skipped. Only `repair` moves it back. */
  readonly after: number;
  /** The next due time, by the rule of the last writer; null if there is none. */
  readonly next: number | null;
  /** The next times of up to three rules. Absent if they only repeat `after` and `next`. */
  readonly plans?: readonly Plan[] | undefined;
  /** Processes of version 0.4 need this list, and fill it. They keep the fields that they lack. */
  readonly rules: readonly { readonly since: number }[];
  /** The process that is expected to make the next attempt: a random id. */
  readonly runner?: string | undefined;
  /** The run that has begun and not ended. */
  readonly run?: Run | undefined;
  readonly last?: EndedRun | undefined;
  /** The last attempt that has failed. It stays after later successes. */
  readonly error?: { readonly at: number; readonly message: string } | undefined;
  /** An operator has asked for a run. */
  readonly isRequested?: true | undefined;
  /** Runs that have ended, and those of them that have failed. */
  readonly runs: number;
  readonly failedRuns: number;
}

/** A process has stored that, by its rule, `next` is the first due time after `since`. */
export interface Plan {
  readonly since: number;
  readonly next: number;
}

export interface Run {
  /** The token of its first attempt. */
  readonly id: number;
  readonly dueAt: number;
  /** Attempts that have begun, and those of them that have thrown. */
  readonly attempts: number;
  readonly failures: number;
  /** Of the newest attempt: its start, process, token, and lease in hexadecimal digits. */
  readonly beganAt: number;
  readonly holder: string;
  readonly token: number;
  readonly lease: string;
  /** Set between a failure and the next attempt. */
  readonly retryAt?: number | undefined;
}

export interface EndedRun {
  readonly dueAt: number;
  readonly endedAt: number;
  readonly attempts: number;
  readonly hasFailed: boolean;
  /** The process of the last attempt, if the run has failed. Absent before version 0.8. */
  readonly holder?: string | undefined;
  readonly stoppedBy?: RunStop | undefined;
}

/** What can stop a run before its task is done. See `ScheduleStatus.last`. */
export const RUN_STOPS = ["time-limit", "cancel", "signal"] as const;
export type RunStop = (typeof RUN_STOPS)[number];

/** A record as it was read. */
export interface Stored {
  /** Undefined if the key doesn't exist, or has something else. */
  readonly record: ScheduleRecord | undefined;
  /** The revision of the key's last change; 0 if it doesn't exist. */
  readonly version: number;
  /** The revision of the store. */
  readonly revision: number;
}

/**
 * Records lie among the marks of `once`, where no name of a job can. So `kv` of every version hides
 * and spares them, and they count as locks, for which a full store has a reserve.
 */
const PREFIX = markKey(concatBytes([Uint8Array.of(0xff), bytesOf("schedule/")]));

/** Only keys with a lease are hidden, so all records share one that lasts for centuries. */
const GRANT = { kind: "lease-grant", id: MARK_LEASE_MIN, ttl: TTL_MAX_S } as const;

/** The keys of all records. */
export const RECORD_KEYS: Required<KeyRange> = {
  key: PREFIX,
  rangeEnd: concatBytes([PREFIX, Uint8Array.of(0xff)]),
};

/** The keys of the copies that `remove` keeps of running schedules. Older versions ignore them. */
export const REMOVED_KEYS: Required<KeyRange> = {
  key: concatBytes([PREFIX, Uint8Array.of(0xff)]),
  rangeEnd: concatBytes([PREFIX, Uint8Array.of(0xff, 0xff)]),
};

export function removedKey(name: string): Uint8Array {
  return concatBytes([REMOVED_KEYS.key, bytesOf(name)]);
}

export function recordKey(name: string): Uint8Array {
  return concatBytes([PREFIX, bytesOf(name)]);
}

/** The key that exists while the newest attempt of a run holds the name. */
export function holderKey(name: string, { lease }: Run): Uint8Array {
  return bytesOf(`${name}/${lease}`);
}

/** The name of the schedule, for a key in `RECORD_KEYS` or `REMOVED_KEYS`. */
export function scheduleName(key: Uint8Array): string {
  return textOf(key.subarray(PREFIX.length + Number(key[PREFIX.length] === 0xff)));
}

/** Undefined if the value is not a record: clients of etcd can write to any key. */
export function decodeRecord(value: Uint8Array): ScheduleRecord | undefined {
  try {
    const record: ScheduleRecord = JSON.parse(textOf(value));
    const {
      createdAt,
      after,
      next,
      plans = [],
      rules,
      runs,
      failedRuns,
      run,
      last,
      error,
    } = record;
    const numbers = [createdAt, after, next ?? 0, runs, failedRuns];
    for (const { since } of rules) numbers.push(since);
    for (const plan of plans) numbers.push(plan.since, plan.next);
    if (run !== undefined) numbers.push(run.dueAt, run.attempts, run.failures, run.retryAt ?? 0);
    const hasParts = [last, error].every((part) => part === undefined || isRecord(part));
    return hasParts && Array.isArray(plans) && numbers.every(Number.isFinite) ? record : undefined;
  } catch {
    return undefined;
  }
}

export function storedIn(kv: KeyValue | undefined, revision: number): Stored {
  return { record: kv && decodeRecord(kv.value), version: kv?.modRevision ?? 0, revision };
}

/** Rejects like `StorePort.range`. */
export async function readRecord(
  store: StorePort,
  name: string,
  limits: CallOptions,
): Promise<Stored> {
  const { kvs, revision } = await store.range({ key: recordKey(name) }, limits);
  return storedIn(kvs[0], revision);
}

/** A write that takes effect only if the record still has `version`, and `guard` holds. */
export interface Swap {
  readonly name: string;
  readonly version: number;
  readonly record: ScheduleRecord;
  readonly guard?: Compare | undefined;
  /** Further writes that take effect with it. */
  readonly also?: readonly Operation[];
}

/** Resolves with what the store has afterwards. Rejects with `Refused`, `NotDone` or `Unknown`. */
export async function swapRecord(
  store: StorePort,
  { name, version, record, guard, also = [] }: Swap,
  limits: CallOptions,
): Promise<Stored & { readonly isWritten: boolean }> {
  const key = recordKey(name);
  const isSame: Compare = { key, target: "mod", result: "equal", operand: version };
  const value = bytesOf(JSON.stringify(record));
  const success: Operation[] = [{ kind: "put", key, value, lease: GRANT.id }, ...also];
  const failure: Operation[] = [{ kind: "range", key }];
  const compare = guard === undefined ? [isSame] : [isSame, guard];
  const txn = { kind: "txn", compare, success, failure } as const;
  let response = await store.execute(txn, limits);
  if (isRefusal(response, "lease-not-found")) {
    const granted = await store.execute(GRANT, limits);
    if (!isRefusal(granted, "lease-exists")) answerOf("lease-grant", granted);
    response = await store.execute(txn, limits);
  }
  const { succeeded, responses, revision } = answerOf("txn", response);
  if (succeeded) return { record, version: revision, revision, isWritten: true };
  const [found] = responses;
  assert(found?.kind === "range", "schedule: the record is missing in the answer");
  return { ...storedIn(found.kvs[0], revision), isWritten: false };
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
  if (put?.kind !== "put" || isSame?.target !== "mod" || !startsWith(put.key, PREFIX)) return false;
  if (isSame.operand === 0) return true;
  const before = find(put.key);
  if (before === undefined || put.value === undefined) return false;
  // Processes that start together declare at once, and all swaps except the first have no effect.
  return before.modRevision !== isSame.operand || pastIn(before.value) === pastIn(put.value);
}

/** All that a record says about runs and about the requests of operators. */
function pastIn(value: Uint8Array): string {
  const { next, plans, rules, runner, ...past } = decodeRecord(value) ?? {};
  return JSON.stringify(past);
}
