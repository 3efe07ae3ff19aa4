/**
 * The writes of operators to a schedule. One that involves both the record and the lock of a run is
 * one transaction, so a run never holds the name without being listed (schedules-7). All calls
 * reject like the store.
 */

import type { Compare, KeyValue, Operation } from "@holdfast/kv";
import { Refused } from "../errors.ts";
import { bytesOf } from "../keyspace/keys.ts";
import { answerOf } from "../keyspace/store-answer.ts";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { ended, hastened, unheld } from "./attempts.ts";
import type { Change } from "./followed-record.ts";
import { deletesOfFailures, historyOf, openFailuresIn } from "./history.ts";
import { batchFrom, endOfBatch } from "./open-list.ts";
import { type OutcomeSwap, swapOutcome } from "./outcome-swap.ts";
import {
  decodeRecord,
  holderKey,
  type Run,
  readRecord,
  type ScheduleRecord,
  type Stored,
} from "./record.ts";
import { historyKeys, openListKeys, recordKey, removedKey } from "./record-keys.ts";
import { swapRecord } from "./record-swap.ts";
import { aheadMs } from "./status.ts";

const CANCELED = "The run was canceled by an operator";

/** See `Schedules.run`. */
export async function requestRun(
  { store, date }: Pick<Platform, "store" | "date">,
  name: string,
  limits: CallOptions,
): Promise<boolean> {
  const stored = await readRecord(store, name, limits);
  const request: Change = (before) => {
    const record = requested(before, date());
    return record && { record };
  };
  return (await updateRecord(store, name, stored, request, limits)) !== undefined;
}

/** Undefined if the record has that request already. */
function requested(before: ScheduleRecord, now: number): ScheduleRecord | undefined {
  const { run } = before;
  // The retry of an earlier time doesn't do the work of now.
  if (run?.retryAt !== undefined && run.isRetry !== true) return hastened(before, run, now);
  const record = unheld(before);
  return record === before && record.isRequested === true
    ? undefined
    : { ...record, isRequested: true };
}

/** See `Schedules.pause` and `Schedules.resume`. */
export async function setPaused(
  { store, date }: Pick<Platform, "store" | "date">,
  name: string,
  isPaused: boolean,
  limits: CallOptions,
): Promise<boolean> {
  const change: Change = (record) => {
    if (isPaused === (record.pausedAt !== undefined)) return undefined;
    const [pausedAt, resumedAt] = isPaused ? [date(), undefined] : [undefined, date()];
    // A request whose attempt has begun counts only in its own pause.
    const isServed = record.run !== undefined && record.run.wantedAttempt === record.run.attempts;
    const run = isServed ? { ...record.run, wantedAttempt: undefined } : record.run;
    return { record: { ...record, run, pausedAt, resumedAt } };
  };
  const stored = await readRecord(store, name, limits);
  const outcome = await updateRecord(store, name, stored, change, limits);
  if (outcome === undefined) throw noSuchSchedule(name);
  return outcome === "changed";
}

export function noSuchSchedule(name: string): Refused {
  return new Refused(`There is no schedule ${shown(name)}: holdfast jobs lists the names`);
}

/** See `Schedules.cancel`. The holder needn't take part, so it may be paused or of any version. */
export async function cancelRun(
  { store, date }: Pick<Platform, "store" | "date">,
  name: string,
  limits: CallOptions,
): Promise<boolean> {
  const unlock = (run: Run) => ({ kind: "delete-range", key: holderKey(name, run) }) as const;
  let before = await readRecord(store, name, limits);
  for (let { record } = before; record?.run !== undefined; { record } = before) {
    const ending = { now: date(), message: CANCELED, stoppedBy: "cancel" } as const;
    const { record: canceled, rows } = ended(record, record.run, ending);
    // Without a runner, all processes stand by, which gives the task a moment to stop.
    const next = { ...canceled, runner: undefined };
    const swap = { name, before, record: next, rows, also: [unlock(record.run)] };
    const now = await swapOutcome(store, swap, limits);
    if (now.isWritten) return true;
    before = now;
  }
  const removed = await get(store, removedKey(name), limits);
  const run = removed && decodeRecord(removed.value)?.run;
  if (run === undefined) return false;
  return answerOf("delete-range", await store.execute(unlock(run), limits)).deleted > 0;
}

/** See `Schedules.remove`. If a run holds the name, its lease gets a copy of the record. */
export async function removeRecord(
  store: StorePort,
  name: string,
  limits: CallOptions,
): Promise<boolean> {
  const key = recordKey(name);
  for (;;) {
    const { record, version, id } = await readRecord(store, name, limits);
    if (version === 0) return false;
    if (record?.pausedAt !== undefined) throw pausedSchedule(name);
    const compare: Compare[] = [{ key, target: "mod", result: "equal", operand: version }];
    const success: Operation[] = [{ kind: "delete-range", key }];
    success.push({ kind: "delete-range", ...historyKeys(id) });
    success.push({ kind: "delete-range", ...openListKeys(id) });
    const held = record?.run && (await get(store, holderKey(name, record.run), limits));
    if (held !== undefined) {
      const value = bytesOf(JSON.stringify({ ...record, next: null }));
      compare.push({ key: held.key, target: "mod", result: "equal", operand: held.modRevision });
      success.push({ kind: "put", key: removedKey(name), value, lease: held.lease });
    }
    const response = await store.execute({ kind: "txn", compare, success }, limits);
    if (answerOf("txn", response).succeeded) return true;
  }
}

function pausedSchedule(name: string): Refused {
  const problem = `The schedule ${shown(name)} is paused, and would run again after its removal`;
  const remedy = "once none has it, resume the schedule and then remove it";
  return new Refused(`${problem} if a process still has it: ${remedy}`);
}

/** See `Schedules.repair`. Resolves with whether the record was stuck. */
export async function repairRecord(
  { store, date }: Pick<Platform, "store" | "date">,
  name: string,
  first: Stored,
  limits: CallOptions,
): Promise<boolean> {
  for (let before = first; ; ) {
    const record = before.record && repaired(before.record, date());
    if (record === undefined) return false;
    const repeats = record.after !== before.record?.after;
    const closing = repeats && (await failuresAfter(store, before, record.after, limits));
    const now = await swapOutcome(store, { name, before, record, ...closing }, limits);
    if (now.isWritten) return true;
    before = now;
  }
}

/** Closes the failures whose times will run again. Any beyond one batch close when they succeed. */
async function failuresAfter(
  store: StorePort,
  stored: Stored,
  after: number,
  limits: CallOptions,
): Promise<Pick<OutcomeSwap, "also" | "closes">> {
  if (!stored.record?.failedRuns) return {};
  const { kvs, chunks, runs } = await historyOf(store, stored, limits, batchFrom(after));
  const times = openFailuresIn(runs).map(({ dueAt }) => dueAt);
  const closes = times.filter((dueAt) => dueAt > after && dueAt <= endOfBatch(chunks));
  return { also: deletesOfFailures(kvs, after), closes };
}

/** Undefined unless it is stuck. Only the processes know its rule, so they store the next time. */
function repaired(record: ScheduleRecord, now: number): ScheduleRecord | undefined {
  if (aheadMs(record, now) === 0) return undefined;
  const run = record.run?.retryAt === undefined ? record.run : { ...record.run, retryAt: now };
  // Moving back repeats runs, which isn't worth it if only the pause was far ahead.
  if (aheadMs({ ...record, run }, now) === 0) return { ...record, run };
  const retries = record.retries?.filter((dueAt) => dueAt <= now);
  return { ...record, run, after: now, next: now, plans: undefined, skipped: undefined, retries };
}

/** Applies `change` to the newest record. Resolves with undefined if there is none. */
async function updateRecord(
  store: StorePort,
  name: string,
  first: Stored,
  change: Change,
  limits: CallOptions,
): Promise<"changed" | "unchanged" | undefined> {
  for (let stored = first; stored.record !== undefined; ) {
    const update = change(stored.record);
    if (update === undefined) return "unchanged";
    const now = await swapRecord(store, { name, before: stored, ...update }, limits);
    if (now.isWritten) return "changed";
    stored = now;
  }
  return undefined;
}

async function get(
  store: StorePort,
  key: Uint8Array,
  limits: CallOptions,
): Promise<KeyValue | undefined> {
  return (await store.range({ key }, limits)).kvs[0];
}
