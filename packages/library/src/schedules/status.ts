/** How a schedule is doing: for `schedules.list`, the live page and the metrics. */

import { hasRetries, isAttemptWanted, RUN_STOPS, type ScheduleRecord } from "./record.ts";

/** An item of `schedules.list()`. Times are in ms since 1970. */
export interface ScheduleStatus {
  readonly name: string;
  /**
   * - `interrupted`: the process of a run has ended, and no other has taken over yet.
   * - `stuck`: a wrong clock has moved it into the future. See `Schedules.repair`.
   * - `overdue`: a run or an attempt is due, and no process has begun it.
   * - `retrying`: an attempt has thrown, and the next one isn't due yet.
   * - `requested`: an operator has asked for a run or a retry.
   * - `failed`, `ok`: how the last run has ended. `new`: there was none.
   */
  readonly state:
    | "running"
    | "interrupted"
    | "stuck"
    | "overdue"
    | "retrying"
    | "requested"
    | "failed"
    | "ok"
    | "new";
  /** Null if the rule has no further time. */
  readonly nextAt: number | null;
  /** For how long something should have begun, also if a long run is in its way. Usually 0. */
  readonly overdueMs: number;
  /** How far a wrong clock has moved it into the future. 0 unless that is more than a minute. */
  readonly aheadMs: number;
  /** The run that has begun and not ended. */
  readonly run: {
    readonly dueAt: number;
    readonly attempts: number;
    readonly beganAt: number;
    readonly holder: string;
    readonly retryAt: number | null;
  } | null;
  /** The last run that has ended, not counting retries of earlier times. */
  readonly last: {
    readonly dueAt: number;
    readonly endedAt: number;
    readonly attempts: number;
    readonly hasFailed: boolean;
    /**
     * What has cut the run short, if anything: its time limit, an operator, or a signal that has
     * fired for another reason, such as `close`. A canceled run has always failed.
     */
    readonly stoppedBy?: "time-limit" | "cancel" | "signal";
    /** Set if it has failed, and an operator has dismissed that: when that was. */
    readonly dismissedAt?: number;
  } | null;
  /** Of the last attempt that has failed. It stays after later successes. */
  readonly error: { readonly at: number; readonly message: string } | null;
  /** Runs that have ended, and those of them that have failed. */
  readonly runs: number;
  readonly failedRuns: number;
  /**
   * How many due times have failed, and were neither canceled, dismissed nor repeated with
   * success. Absent if there are none.
   */
  readonly openFailures?: number;
  /**
   * How many more have failed while the open failures of all schedules took all of their 2 MB.
   * `dismiss` without a time ends this count. Absent if there are none.
   */
  readonly lostFailures?: number;
  /** Present while it is paused. Then it is never overdue, and `nextAt` may have passed. */
  readonly pausedAt?: number;
  /** The due times whose retry hasn't begun, if there are any. */
  readonly retries?: readonly number[];
}

export interface NamedRecord {
  readonly name: string;
  readonly record: ScheduleRecord;
  /** Its newest attempt still holds the name. A run that neither does nor waits was interrupted. */
  readonly isRunning: boolean;
  /** Default 0. */
  readonly openFailures?: number;
}

/** Clocks that differ by more are wrong. */
export const SKEW_MS = 60_000;
/** Taking the name needs a moment, an election a little longer, and clocks differ. */
const GRACE_MS = 5000;

export function scheduleStatus(named: NamedRecord, now: number): ScheduleStatus {
  const { name, record, isRunning, openFailures = 0 } = named;
  const { next, run, last, error, runs, failedRuns, pausedAt, retries = [] } = record;
  const lateMs = (at: number | null): number => lateMsOf(record, at, now);
  const awaitedAt = run === undefined ? next : (run.retryAt ?? (isRunning ? next : run.dueAt));
  const stoppedBy = RUN_STOPS.find((one) => one === last?.stoppedBy);
  // Clients of etcd can write anything to the key, and `decodeRecord` checks only what it needs.
  return {
    name,
    state: stateOf(named, now, lateMs(awaitedAt) > 0),
    nextAt: next,
    overdueMs: Math.max(lateMs(awaitedAt), lateMs(next)),
    aheadMs: aheadMs(record, now),
    run: run
      ? {
          dueAt: run.dueAt,
          attempts: run.attempts,
          beganAt: asNumber(run.beganAt),
          holder: asText(run.holder),
          retryAt: run.retryAt ?? null,
        }
      : null,
    last: last
      ? {
          dueAt: asNumber(last.dueAt),
          endedAt: asNumber(last.endedAt),
          attempts: asNumber(last.attempts),
          hasFailed: last.hasFailed === true,
          ...(stoppedBy && { stoppedBy }),
          ...(typeof last.dismissedAt === "number" && { dismissedAt: last.dismissedAt }),
        }
      : null,
    error: error ? { at: asNumber(error.at), message: asText(error.message) } : null,
    runs,
    failedRuns,
    ...(openFailures > 0 && { openFailures }),
    ...(record.open?.lost !== undefined && { lostFailures: record.open.lost }),
    ...(pausedAt !== undefined && { pausedAt }),
    ...(retries.length > 0 && { retries }),
  };
}

/** How far in the future the last due time is, or the failure from which a pause counts; or 0. */
export function aheadMs({ after, run, error }: ScheduleRecord, now: number): number {
  const pausedAt = Math.min(run?.retryAt ?? now, asNumber(error?.at));
  const ms = Math.max(after, pausedAt) - now;
  return ms > SKEW_MS ? ms : 0;
}

/** Lateness counts from the end of the last pause, unless that is stored far in the future. */
function lateMsOf(
  { pausedAt, resumedAt = 0 }: ScheduleRecord,
  at: number | null,
  now: number,
): number {
  if (at === null || pausedAt !== undefined) return 0;
  const ms = now - Math.max(at, resumedAt > now + SKEW_MS ? at : resumedAt);
  return ms > GRACE_MS ? ms : 0;
}

function stateOf(named: NamedRecord, now: number, isLate: boolean): ScheduleStatus["state"] {
  const { record, isRunning } = named;
  const { run, last, isRequested } = record;
  if (run !== undefined && run.retryAt === undefined) return isRunning ? "running" : "interrupted";
  if (aheadMs(record, now) > 0) return "stuck";
  if (isLate) return "overdue";
  if (isRequested === true || (run !== undefined && isAttemptWanted(run))) return "requested";
  if (run !== undefined) return "retrying";
  if (hasRetries(record)) return "requested";
  if (last === undefined) return "new";
  return last.hasFailed === true ? "failed" : "ok";
}

function asNumber(value: unknown): number {
  return typeof value === "number" ? value : 0;
}

function asText(value: unknown): string {
  return typeof value === "string" ? value : "";
}
