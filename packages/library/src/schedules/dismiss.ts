/**
 * `Schedules.dismiss`: closes open failures without a retry. It rewrites their rows in a swap of
 * the record, so an unchanged record proves that each row is still in its slot (schedules-12).
 */

import { Refused } from "../errors.ts";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { utc } from "./dates.ts";
import { type History, openFailuresIn, openRowsIn, type PastRun, readHistory } from "./history.ts";
import { batchFrom, endOfBatch } from "./open-list.ts";
import { type OutcomeSwap, swapOutcome } from "./outcome-swap.ts";
import type { ScheduleRecord } from "./record.ts";
import { slotIn } from "./record-keys.ts";
import type { SlotWrite } from "./record-swap.ts";
import { noSuchSchedule } from "./run-control.ts";

/** See `Schedules.dismiss`. Rejects with `Refused`, or like the store. */
export async function requestDismissal(
  platform: Pick<Platform, "store" | "date">,
  name: string,
  dueAt: number | undefined,
  limits: CallOptions,
): Promise<number[]> {
  const isWanted = (run: PastRun): boolean => dueAt === undefined || run.dueAt === dueAt;
  const outcome = await dismissFailures(platform, name, isWanted, limits, dueAt === undefined);
  if (outcome === undefined) throw noSuchSchedule(name);
  if (outcome.hasChanged) return outcome.dueTimes;
  const which = dueAt === undefined ? "" : ` for ${utc(dueAt)}`;
  const remedy = "holdfast jobs history shows its runs";
  throw new Refused(
    `The schedule ${shown(name)} has no open failure${which} to dismiss: ${remedy}`,
  );
}

/**
 * Resolves with the due times, oldest first, or with undefined if there is no such schedule. With
 * `isAll`, it also ends the count of the failures that were never listed.
 */
export async function dismissFailures(
  { store, date }: Pick<Platform, "store" | "date">,
  name: string,
  isWanted: (failure: PastRun) => boolean,
  limits: CallOptions,
  isAll = false,
): Promise<{ readonly dueTimes: number[]; readonly hasChanged: boolean } | undefined> {
  const outcome = { dueTimes: [] as number[], hasChanged: false };
  for (let from = Number.NEGATIVE_INFINITY; from < Number.POSITIVE_INFINITY; ) {
    const before = await readHistory(store, name, limits, batchFrom(from));
    if (before.record === undefined) return undefined;
    const end = endOfBatch(before.chunks);
    const closes = openFailuresIn(before.runs)
      .filter((run) => run.dueAt >= from && run.dueAt <= end && isWanted(run))
      .map(({ dueAt }) => dueAt)
      .sort((one, other) => one - other);
    const record = isAll ? withoutLost(before.record) : before.record;
    if (closes.length > 0 || record !== before.record) {
      const swap = { name, before, ...dismissal(record, before, closes, date()) };
      if (!(await swapOutcome(store, swap, limits)).isWritten) continue;
      outcome.dueTimes.push(...closes);
      outcome.hasChanged = true;
    }
    from = end + 1;
  }
  return outcome;
}

function dismissal(
  record: ScheduleRecord,
  history: History,
  closes: readonly number[],
  dismissedAt: number,
): Pick<OutcomeSwap, "record" | "rows" | "closes"> {
  const dueTimes = new Set(closes);
  const rows = rowsOf(history, dueTimes, dismissedAt);
  return { record: dismissed(record, dueTimes, dismissedAt), rows, closes };
}

function withoutLost(record: ScheduleRecord): ScheduleRecord {
  const { open } = record;
  return open?.lost === undefined ? record : { ...record, open: { ...open, lost: undefined } };
}

/** Marks the last run, and takes back the waiting retries, which would still run those times. */
function dismissed(
  record: ScheduleRecord,
  dueTimes: ReadonlySet<number>,
  dismissedAt: number,
): ScheduleRecord {
  const { last, retries = [] } = record;
  const isLast = last?.hasFailed === true && dueTimes.has(last.dueAt);
  const rest = retries.filter((dueAt) => !dueTimes.has(dueAt));
  return {
    ...record,
    last: isLast ? { ...last, dismissedAt } : last,
    retries: rest.length > 0 ? rest : undefined,
  };
}

function rowsOf({ kvs }: History, dueTimes: ReadonlySet<number>, dismissedAt: number): SlotWrite[] {
  const rows = [...openRowsIn(kvs)].filter(([, { dueAt }]) => dueTimes.has(dueAt));
  return rows.map(([{ key }, row]) => {
    return { slot: slotIn(key).slot, json: JSON.stringify({ ...row, dismissedAt }) };
  });
}
