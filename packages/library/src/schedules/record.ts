/** What the store keeps of a schedule: one key with JSON, and the keys of `history.ts`. */

import type { KeyValue } from "@holdfast/kv";
import { bytesOf, textOf } from "../keyspace/keys.ts";
import { isRecord } from "../known-options.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { recordKey } from "./record-keys.ts";

/** All times are in ms since 1970, by the clock of the process that wrote them. */
export interface ScheduleRecord {
  readonly createdAt: number;
  /** Due times up to this one have begun, or were skipped. Only `repair` moves it back. */
  readonly after: number;
  /** The next due time, by the rule of the last writer; null if there is none. */
  readonly next: number | null;
  /** The next times of up to three rules. Absent if they only repeat `after` and `next`. */
  readonly plans?: readonly Plan[] | undefined;
  /** Release 0.11 can't read a record without this list. */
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
  /** Failed times that an operator wants to run again. Version 0.8 ignores this and `pausedAt`. */
  readonly retries?: readonly number[] | undefined;
  /** The one of `retries` that only `retry --all` has asked for, and that it may take back. */
  readonly bulkRetry?: number | undefined;
  readonly pausedAt?: number | undefined;
  /** When the last pause has ended. It stays until a time of the rule begins. */
  readonly resumedAt?: number | undefined;
  /** Times after `after` that a process is leaving out. Another one may still run them. */
  readonly skipped?: Stretch | undefined;
  /** Runs that have ended, those of them that have failed, and those that answered a failure. */
  readonly runs: number;
  readonly failedRuns: number;
  readonly goodRetries?: number | undefined;
  /** Failed times after `after`, which the rule may still run, as it does after a repair. */
  readonly failedAhead?: readonly number[] | undefined;
  /** Absent before the first failure, and before version 0.11. */
  readonly open?: OpenCount | undefined;
  /** Stretches of times that were left out. */
  readonly skips?: number | undefined;
}

/** What a record says about its list of open failures. */
export interface OpenCount {
  /** The number of times in the list. */
  readonly count: number;
  /** No time in the list is later. */
  readonly newest?: number | undefined;
  /** Failures for which the lists had no space, since an operator has last dismissed all. */
  readonly lost?: number | undefined;
  /** The sum of `failedRuns` and `goodRetries` when the list was last compared with the rows. */
  readonly seen: number;
}

/** The first and the last of consecutive due times. */
export interface Stretch {
  readonly from: number;
  readonly to: number;
}

/** A process has stored that, by its rule, `next` is the first due time after `since`. */
export interface Plan {
  readonly since: number;
  readonly next: number;
  /** The intervals between the times from `next` on, which repeat. Only a pause stores them. */
  readonly stepsMs?: readonly number[] | undefined;
  /** The last time that the rule is known to have. Absent if the intervals repeat forever. */
  readonly until?: number | undefined;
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
  /** The time limit of the newest attempt, if it has one. Absent before version 0.10. */
  readonly timeoutMs?: number | undefined;
  /**
   * The number of the last attempt whose worker has a lease thread, which only a host of 0.11
   * reads. Without it, that host would renew the lease of a worker that has stopped.
   */
  readonly selfRenewed?: number | undefined;
  /** Set between a failure and the next attempt. */
  readonly retryAt?: number | undefined;
  /** The number of an attempt that an operator has asked for, which begins also during a pause. */
  readonly wantedAttempt?: number | undefined;
  /** The `pausedAt` of the pause in which the run has begun, which doesn't hold it back. */
  readonly wantedIn?: number | undefined;
  /** The `pausedAt` of a pause in which an operator has asked for a run that has to follow it. */
  readonly followedIn?: number | undefined;
  /** The start of the first attempt, once there is another. */
  readonly firstBeganAt?: number | undefined;
  /**
   * How many attempts their process has interrupted on purpose, as by `close`, and the number of
   * the last of them. Absent before version 0.10.
   */
  readonly closes?: number | undefined;
  readonly lastClosed?: number | undefined;
  /** It has come from `ScheduleRecord.retries`. */
  readonly isRetry?: true | undefined;
}

export interface EndedRun {
  readonly dueAt: number;
  readonly endedAt: number;
  readonly attempts: number;
  readonly hasFailed: boolean;
  /** The process of the last attempt, if the run has failed. Absent before version 0.8. */
  readonly holder?: string | undefined;
  readonly stoppedBy?: RunStop | undefined;
  /** The start of its first attempt. Absent before version 0.9. */
  readonly beganAt?: number | undefined;
  /** The value of `runs` when it had ended. Absent before version 0.9. */
  readonly nth?: number | undefined;
  /** As in its row. The history shows the last run even if that row has been dropped. */
  readonly dismissedAt?: number | undefined;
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
  /** The revision that has created the key. It tells the record from earlier ones of its name. */
  readonly id: number;
  /** The revision of the store. */
  readonly revision: number;
}

/** The key that exists while the newest attempt of a run holds the name. */
export function holderKey(name: string, { lease }: Run): Uint8Array {
  return bytesOf(`${name}/${lease}`);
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
    for (const plan of plans) numbers.push(...numbersOf(plan));
    if (run !== undefined) numbers.push(run.dueAt, run.attempts, run.failures, run.retryAt ?? 0);
    const { retries = [], skipped, pausedAt, resumedAt, goodRetries, skips } = record;
    const { failedAhead = [] } = record;
    for (const dueAt of [...retries, ...failedAhead]) numbers.push(dueAt);
    numbers.push(pausedAt ?? 0, resumedAt ?? 0, goodRetries ?? 0, skips ?? 0);
    const { count, newest = 0, lost = 0 } = record.open ?? { count: 0 };
    numbers.push(count, newest, lost);
    if (skipped !== undefined) numbers.push(skipped.from, skipped.to);
    const hasParts = [last, error].every((part) => part === undefined || isRecord(part));
    return hasParts &&
      [plans, retries, failedAhead].every(Array.isArray) &&
      numbers.every(Number.isFinite)
      ? record
      : undefined;
  } catch {
    return undefined;
  }
}

/**
 * The number of open failures, if the record alone knows it. A process of 0.10 keeps `open` as it
 * is, so its changes must show elsewhere: a failure or a good retry moves a counter, and a
 * dismissal drops an empty list of retries, which only `withOpenCount` writes (schedules-12).
 */
export function countedOpen(record: ScheduleRecord): number | undefined {
  const { open, failedRuns, goodRetries = 0, retries } = record;
  if (failedRuns === 0) return 0;
  return open?.seen === failedRuns + goodRetries && retries?.length === 0 ? open.count : undefined;
}

/** The record whose list has just been compared with its rows. */
export function withOpenCount(
  record: ScheduleRecord,
  open: Omit<OpenCount, "seen">,
): ScheduleRecord {
  const { failedRuns, goodRetries = 0, retries = [] } = record;
  return { ...record, retries, open: { ...open, seen: failedRuns + goodRetries } };
}

/** When the next attempt of a run may begin. Infinity if a pause holds it back (schedules-14). */
export function nextAttemptAt(record: ScheduleRecord, run: Run, now: number): number {
  if (isAttemptWanted(run)) return now;
  const { pausedAt, isRequested } = record;
  // A request that was dismissed or withdrawn no longer needs the run to end.
  const isFollowed = run.followedIn === pausedAt && (isRequested === true || hasRetries(record));
  const isHeld = pausedAt !== undefined && run.wantedIn !== pausedAt && !isFollowed;
  return isHeld ? Number.POSITIVE_INFINITY : (run.retryAt ?? now);
}

/** Whether an operator has asked for an attempt of the run that has neither thrown nor returned. */
export function isAttemptWanted({ wantedAttempt, attempts, retryAt }: Run): boolean {
  return wantedAttempt === attempts + 1 || (wantedAttempt === attempts && retryAt === undefined);
}

export function hasRetries({ retries = [] }: ScheduleRecord): boolean {
  return retries.length > 0;
}

export function storedIn(kv: KeyValue | undefined, revision: number): Stored {
  const record = kv && decodeRecord(kv.value);
  return { record, version: kv?.modRevision ?? 0, id: kv?.createRevision ?? 0, revision };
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

/** An interval that isn't positive counts as no number, as the times would never advance. */
function numbersOf({ since, next, stepsMs = [1], until = 0 }: Plan): readonly number[] {
  const steps = stepsMs.length > 0 ? stepsMs : [0];
  return [since, next, until, ...steps.map((ms) => (ms >= 1 ? ms : Number.NaN))];
}
