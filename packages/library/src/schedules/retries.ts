/**
 * `Schedules.retry`: puts a failed time into the record's list of retries. A row of the history is
 * written only together with the record, so an unchanged record proves that the time is still a
 * failure (schedules-11).
 */

import { ConfigError } from "@holdfast/raft";
import { Refused } from "../errors.ts";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { hastened, unheld, withoutBulkRetry } from "./attempts.ts";
import { dateOf, utc } from "./dates.ts";
import { needsRetry, type PastRun, readHistory } from "./history.ts";
import { swapOutcome } from "./outcome-swap.ts";
import { nextAttemptAt, type ScheduleRecord } from "./record.ts";
import { noSuchSchedule } from "./run-control.ts";

/** With more, a record could grow so large that a full store refuses to begin its runs. */
export const RETRIES_MAX = 20;

/** Throws `ConfigError`. */
export function dueAtOf(dueAt: unknown): number | undefined {
  if (dueAt === undefined) return undefined;
  // Also a date from another realm.
  const ms = typeof Object(dueAt).getTime === "function" ? Number(dueAt) : dueAt;
  if (typeof ms === "number" && Number.isFinite(dateOf(ms).getTime())) return ms;
  throw new ConfigError("dueAt", `must be a Date or a time in ms since 1970, got ${shown(dueAt)}`);
}

/** Resolves with the time that will run. Rejects with `Refused`, or like the store. */
export async function requestRetry(
  { store, date }: Pick<Platform, "store" | "date">,
  name: string,
  wanted: number | undefined,
  limits: CallOptions,
): Promise<number> {
  for (let dueAt = wanted; ; ) {
    const before = await readHistory(
      store,
      name,
      limits,
      dueAt === undefined ? undefined : { from: dueAt, count: 1 },
    );
    if (before.record === undefined) throw noSuchSchedule(name);
    // The choice stands, so a call that has lost a race to an equal one can't pick an older time.
    dueAt ??= lastFailure(before.record, before.runs);
    if (dueAt === undefined) {
      const remedy = "holdfast jobs history shows its runs";
      throw new Refused(`The schedule ${shown(name)} has no failed run to retry: ${remedy}`);
    }
    checkFailed(name, dueAt, before.record, before.runs);
    // The operator now wants this time for itself, so `retry --all` mustn't take it back.
    const own = withoutBulkRetry(before.record, dueAt);
    const record = withRetry(own, dueAt, date()) ?? own;
    if (record === before.record) return dueAt;
    if ((record.retries?.length ?? 0) > RETRIES_MAX) {
      const problem = `The schedule ${shown(name)} has ${RETRIES_MAX} retries waiting`;
      throw new Refused(`${problem}: ask again when one has begun`);
    }
    if ((await swapOutcome(store, { name, before, record }, limits)).isWritten) return dueAt;
  }
}

/** Undefined if that time is about to run anyway. */
export function withRetry(
  record: ScheduleRecord,
  dueAt: number,
  now: number,
): ScheduleRecord | undefined {
  const { run, retries = [] } = record;
  if (run?.dueAt !== dueAt) {
    const next = unheld(record);
    if (retries.includes(dueAt)) return next === record ? undefined : next;
    return { ...next, retries: [...retries, dueAt] };
  }
  // The run still has attempts, so it only needs to make the next one now.
  const isWaiting = run.retryAt !== undefined || nextAttemptAt(record, run, now) > now;
  return isWaiting ? hastened(record, run, now) : undefined;
}

/** If the last run has succeeded and the current one is failing, the operator means that one. */
function lastFailure({ run, last }: ScheduleRecord, rows: readonly PastRun[]): number | undefined {
  const failing = run !== undefined && run.failures > 0 ? run.dueAt : undefined;
  const failed = rows.find(needsRetry)?.dueAt;
  return last?.hasFailed === true ? (failed ?? failing) : (failing ?? failed);
}

/** Throws `Refused` unless the newest outcome of the time is a failure. */
function checkFailed(
  name: string,
  dueAt: number,
  { run: current, retries = [] }: ScheduleRecord,
  rows: readonly PastRun[],
): void {
  const refusal = (problem: string): Refused =>
    new Refused(`The run for ${utc(dueAt)} of the schedule ${shown(name)} ${problem}`);
  const onlyFailed = "and only a failed one can be retried";
  if (current?.dueAt === dueAt) {
    if (current.isRetry === true || current.failures > 0) return;
    throw refusal(`is in progress, ${onlyFailed}`);
  }
  const run = rows.find((row) => row.dueAt === dueAt && row.outcome !== "skipped");
  const isFailed = run?.outcome === "failed" && run.succeededAt === undefined;
  if (retries.includes(dueAt) || isFailed) return;
  if (run !== undefined) throw refusal(`has succeeded, ${onlyFailed}`);
  if (rows.some((row) => row.dueAt <= dueAt && dueAt <= (row.lastDueAt ?? row.dueAt)))
    throw refusal(`was left out, ${onlyFailed}`);
  throw refusal("isn't in its history: holdfast jobs history lists the times");
}
