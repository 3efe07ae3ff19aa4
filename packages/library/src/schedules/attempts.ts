/** How the record of a schedule changes when an attempt begins or ends. */

import { pauseInRange } from "@holdfast/replica";
import type { TextLimit } from "../locks/excerpt.ts";
import { lastRunIn, type PastRun, pastRunOf, runWrite, stretchWrite } from "./history.ts";
import { isAttemptWanted, type Run, type RunStop, type ScheduleRecord } from "./record.ts";
import { jsonLimit, type Update } from "./record-swap.ts";
import { type Policy, RETRY_MS_MAX } from "./schedule-options.ts";

export type Holder = Pick<Run, "holder" | "token" | "lease" | "beganAt" | "timeoutMs">;

/** How an attempt has ended. With a message, which fits `MESSAGE_LIMIT`, it has failed. */
export interface Ending {
  readonly now: number;
  readonly message?: string | undefined;
  readonly stoppedBy?: RunStop | undefined;
}

/** A task that ends its process must not do so to one process after the other, forever. */
export const INTERRUPTIONS_MAX = 10;
/** A record of more than 1024 bytes couldn't be written to a full store. */
export const MESSAGE_LIMIT: TextLimit = jsonLimit(300);
/** A repair leaves at most two failed times ahead: those of the last run and of the current one. */
const AHEAD_MAX = 2;

/** Any run that begins, except for a retry, fulfills the request of an operator. */
export function begun(record: ScheduleRecord, dueAt: number, holder: Holder): ScheduleRecord {
  return { ...record, run: firstAttempt(record, dueAt, holder), isRequested: undefined };
}

/** The run for a time of the rule stores the times that were left out before it. */
export function begunOnTime(record: ScheduleRecord, dueAt: number, holder: Holder): Update {
  const rows = record.skipped === undefined ? [] : [stretchWrite(record, record.skipped)];
  const next = begun(record, dueAt, holder);
  return { record: { ...next, skipped: undefined, resumedAt: undefined }, rows };
}

/** Undefined if no retry is waiting. */
export function retryBegun(record: ScheduleRecord, holder: Holder): ScheduleRecord | undefined {
  const [dueAt, ...rest] = record.retries ?? [];
  if (dueAt === undefined) return undefined;
  const run = { ...firstAttempt(record, dueAt, holder), isRetry: true } as const;
  return { ...withoutBulkRetry(record, dueAt), run, retries: rest.length > 0 ? rest : undefined };
}

/** Returns the same record unless `retry --all` has asked for that time. */
export function withoutBulkRetry(record: ScheduleRecord, dueAt: number): ScheduleRecord {
  return record.bulkRetry === dueAt ? { ...record, bulkRetry: undefined } : record;
}

/** The next attempt, after a failure or an interruption. */
export function resumed(record: ScheduleRecord, run: Run, holder: Holder): ScheduleRecord {
  const { attempts, firstBeganAt = run.beganAt } = run;
  const next = { ...run, ...holder, attempts: attempts + 1, firstBeganAt, retryAt: undefined };
  // The request stays until the attempt ends, or the pause would hold it back if it is interrupted.
  const isWanted = record.pausedAt !== undefined && isAttemptWanted(run);
  return { ...record, run: { ...next, wantedAttempt: isWanted ? next.attempts : undefined } };
}

/** Asks for the next attempt of a run that waits for one. Undefined if that was done before. */
export function hastened(
  record: ScheduleRecord,
  run: Run,
  now: number,
): ScheduleRecord | undefined {
  if (isAttemptWanted(run)) return undefined;
  // A process of 0.10 looks only at `retryAt`.
  const retryAt = run.retryAt === undefined ? undefined : Math.min(run.retryAt, now);
  return { ...record, run: { ...run, retryAt, wantedAttempt: run.attempts + 1 } };
}

/**
 * Lets the current run go on during a pause, as the run that an operator asks for has to follow it.
 * Returns the same record if nothing holds a run back.
 */
export function unheld(record: ScheduleRecord): ScheduleRecord {
  const { run, pausedAt } = record;
  if (run === undefined || pausedAt === undefined || run.followedIn === pausedAt) return record;
  return { ...record, run: { ...run, followedIn: pausedAt } };
}

/** Notes that the process of the attempt is closing. Undefined if there is nothing to note. */
export function closed(record: ScheduleRecord, { token }: Run): Update | undefined {
  const { run } = record;
  if (run?.token !== token || run.retryAt !== undefined || run.lastClosed === run.attempts) return;
  const closes = (run.closes ?? 0) + 1;
  return { record: { ...record, run: { ...run, closes, lastClosed: run.attempts } } };
}

/** How many attempts of a run have been interrupted, given that none is running. */
export function interruptionsOf({ attempts, failures }: Run): number {
  return attempts - failures;
}

export function ended(record: ScheduleRecord, run: Run, ending: Ending): Update {
  const { dueAt, attempts, holder, isRetry, firstBeganAt: beganAt = run.beganAt } = run;
  const { now: endedAt, message, stoppedBy } = ending;
  const hasFailed = message !== undefined;
  const nth = record.runs + 1;
  const where = hasFailed ? holder : undefined;
  const own = { dueAt, beganAt, endedAt, attempts, hasFailed, holder: where, nth, stoppedBy };
  const before = record.last && { nth: record.runs, ...record.last };
  const isOlder = isRetry === true && before !== undefined && before.dueAt !== dueAt;
  // A process of version 0.8 has ended the run before, and has written no row for it.
  const missing = record.last?.nth === undefined ? lastRunIn(record) : undefined;
  const failed = failedTimesIn(record, missing);
  const isAnswer = !hasFailed && (isRetry === true || failed.includes(dueAt));
  const next: ScheduleRecord = {
    ...record,
    run: undefined,
    last: isOlder ? before : own,
    error: hasFailed ? { at: endedAt, message } : record.error,
    runs: nth,
    failedRuns: record.failedRuns + Number(hasFailed),
    goodRetries: isAnswer ? (record.goodRetries ?? 0) + 1 : record.goodRetries,
    failedAhead: timesAhead(record, hasFailed ? [...failed, dueAt] : failed),
  };
  const error = hasFailed || run.failures > 0 ? next.error?.message : undefined;
  const outcome = hasFailed ? "failed" : "ok";
  const row = { dueAt, outcome, beganAt, endedAt, attempts, holder, error, stoppedBy, isRetry };
  const rows = [
    ...(missing === undefined ? [] : [runWrite(record, missing)]),
    runWrite(next, pastRunOf(row), isAnswer),
  ];
  return { record: next, rows };
}

/** The run pauses until its next attempt. Without `pauseMs` it has failed. */
export function threw(
  record: ScheduleRecord,
  run: Run,
  failure: Ending & { readonly message: string },
  pauseMs: number | undefined,
): Update {
  if (pauseMs === undefined) return ended(record, run, failure);
  const { now, message } = failure;
  const failures = run.failures + 1;
  const paused = { ...run, failures, retryAt: now + pauseMs, wantedAttempt: undefined };
  return { record: { ...record, run: paused, error: { at: now, message } } };
}

/** Whether a throw from the running attempt makes the run fail. */
export function isLastAttempt({ failures }: Run, { attempts }: Policy): boolean {
  return failures + 1 >= attempts;
}

/** The pause if the running attempt throws, in ms; undefined if it is the last. */
export function pauseAfter(run: Run, policy: Policy, jitter: number): number | undefined {
  if (isLastAttempt(run, policy)) return undefined;
  // The limit comes last, so that jitter only ever lengthens a pause.
  const pauseMs = pauseInRange(jitter, policy.retryMs, Number.POSITIVE_INFINITY, run.failures + 1);
  return Math.min(pauseMs, RETRY_MS_MAX);
}

/** The times that have failed ahead of the rule, and that of a failure which has no row yet. */
function failedTimesIn({ failedAhead = [] }: ScheduleRecord, missing?: PastRun): readonly number[] {
  return missing?.outcome === "failed" ? [...failedAhead, missing.dueAt] : failedAhead;
}

/**
 * The failed times that the rule may still run. Such a run isn't a retry, but its success must be
 * kept for as long as the failure. Otherwise the time could be retried after its success.
 */
function timesAhead({ after }: ScheduleRecord, failed: readonly number[]): number[] | undefined {
  if (failed.length === 0) return undefined;
  const ahead = [...new Set(failed)].filter((dueAt) => dueAt > after);
  return ahead.length > 0 ? ahead.sort((one, other) => one - other).slice(-AHEAD_MAX) : undefined;
}

/** During a pause, a run begins only on request. */
function firstAttempt({ pausedAt }: ScheduleRecord, dueAt: number, holder: Holder): Run {
  return { id: holder.token, dueAt, attempts: 1, failures: 0, wantedIn: pausedAt, ...holder };
}
