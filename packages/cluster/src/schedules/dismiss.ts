/**
 * `Schedules.dismiss`: closes open failures without a retry. It rewrites their rows in a swap of
 * the record, so an unchanged record proves that each row is still in its slot (schedules-12).
 */

import type { Operation } from "@holdfast/kv";
import { Refused } from "../errors.ts";
import { bytesOf } from "../keyspace/keys.ts";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { utc } from "./dates.ts";
import { type History, openFailuresIn, openRowsIn, type PastRun, readHistory } from "./history.ts";
import type { ScheduleRecord } from "./record.ts";
import { swapRecord } from "./record-swap.ts";
import { noSuchSchedule } from "./run-control.ts";

/** See `Schedules.dismiss`. Rejects with `Refused`, or like the store. */
export async function requestDismissal(
  platform: Pick<Platform, "store" | "date">,
  name: string,
  dueAt: number | undefined,
  limits: CallOptions,
): Promise<number[]> {
  const isWanted = (run: PastRun): boolean => dueAt === undefined || run.dueAt === dueAt;
  const dueTimes = await dismissFailures(platform, name, isWanted, limits);
  if (dueTimes === undefined) throw noSuchSchedule(name);
  if (dueTimes.length > 0) return dueTimes;
  const which = dueAt === undefined ? "" : ` for ${utc(dueAt)}`;
  const remedy = "holdfast jobs history shows its runs";
  throw new Refused(
    `The schedule ${shown(name)} has no open failure${which} to dismiss: ${remedy}`,
  );
}

/** Resolves with the due times, oldest first, or with undefined if there is no such schedule. */
export async function dismissFailures(
  { store, date }: Pick<Platform, "store" | "date">,
  name: string,
  isWanted: (failure: PastRun) => boolean,
  limits: CallOptions,
): Promise<number[] | undefined> {
  for (;;) {
    const before = await readHistory(store, name, limits);
    if (before.record === undefined) return undefined;
    const failures = openFailuresIn(before.runs).filter(isWanted);
    const dueTimes = failures.map(({ dueAt }) => dueAt).sort((one, other) => one - other);
    if (dueTimes.length === 0) return dueTimes;
    const dismissedAt = date();
    const record = dismissed(before.record, dueTimes, dismissedAt);
    // These aren't `rows` of the swap, which deletes the history if a full store refuses those.
    const also = putsOf(before, dueTimes, dismissedAt);
    const now = await swapRecord(store, { name, before, record, also }, limits);
    if (now.isWritten) return dueTimes;
  }
}

/** Marks the last run, and takes back the waiting retries, which would still run those times. */
function dismissed(
  record: ScheduleRecord,
  dueTimes: readonly number[],
  dismissedAt: number,
): ScheduleRecord {
  const { last, retries = [] } = record;
  const isLast = last?.hasFailed === true && dueTimes.includes(last.dueAt);
  const rest = retries.filter((dueAt) => !dueTimes.includes(dueAt));
  return {
    ...record,
    last: isLast ? { ...last, dismissedAt } : last,
    retries: rest.length > 0 ? rest : undefined,
  };
}

function putsOf({ kvs }: History, dueTimes: readonly number[], dismissedAt: number): Operation[] {
  const rows = [...openRowsIn(kvs)].filter(([, { dueAt }]) => dueTimes.includes(dueAt));
  return rows.map(([{ key, lease }, row]) => {
    const value = bytesOf(JSON.stringify({ ...row, dismissedAt }));
    return { kind: "put", key, value, lease };
  });
}
