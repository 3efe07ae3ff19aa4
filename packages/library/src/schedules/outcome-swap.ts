/**
 * The swap of a record that may open or close failures. It keeps the list of open failures and
 * their count in the record in step with the rows of the history (schedules-12, schedules-13).
 *
 * A process of 0.10 writes only rows. So the newest row of a time decides whether that time is
 * open, and the list answers for the times that have no row left.
 */

import type { KeyValue, Operation } from "@holdfast/kv";
import { compareBytes } from "@holdfast/kv";
import { NotDone } from "../errors.ts";
import { bytesOf } from "../keyspace/keys.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { openFailuresIn, readRows, runsOf, successNotes } from "./history.ts";
import { hasSpaceForFailure } from "./open-budget.ts";
import { changeList, type ListChange, readChunksOf } from "./open-list.ts";
import { countedOpen, type ScheduleRecord, withOpenCount } from "./record.ts";
import { slotKey } from "./record-keys.ts";
import { type Swap, swapRecord } from "./record-swap.ts";

export interface OutcomeSwap extends Swap {
  /** Times that are no longer open, whatever their rows say. They must be of one `batchFrom`. */
  readonly closes?: readonly number[];
}

/** A transaction may have 128 operations, and one of them writes the record. */
const WRITES_MAX = 127;

/** Like `swapRecord`. It reads nothing for a schedule whose failures it leaves as they are. */
export function swapOutcome(
  store: StorePort,
  swap: OutcomeSwap,
  limits: CallOptions,
): ReturnType<typeof swapRecord> {
  return leavesFailures(swap) ? swapRecord(store, swap, limits) : swapListing(store, swap, limits);
}

function leavesFailures({ before, record, closes }: OutcomeSwap): boolean {
  const { run } = before.record ?? {};
  // The start of an attempt shouldn't wait for reads, and overwrites no row of a failure.
  const isBeginning = record.run !== undefined && record.run.token !== run?.token;
  if (closes !== undefined) return false;
  if (isBeginning) return true;
  const count = countedOpen(record);
  // After a repair, the rule may run a time that has failed before.
  const mayAnswer = run !== undefined && run.dueAt <= (record.open?.newest ?? Number.NaN);
  return count === 0 || (count !== undefined && !mayAnswer);
}

async function swapListing(
  store: StorePort,
  swap: OutcomeSwap,
  limits: CallOptions,
): ReturnType<typeof swapRecord> {
  const { before, record, rows = [], closes = [] } = swap;
  const kvs = await readRows(store, before, limits);
  // The swap's own rows come first, so that they count if they replace a row of the same run.
  const runs = runsOf(record, [...rows.map(({ json }) => ({ value: bytesOf(json) })), ...kvs]);
  const ended = runs.filter(
    ({ outcome, dueAt }) => outcome !== "skipped" && Number.isSafeInteger(dueAt),
  );
  const isOpen = new Map(ended.map(({ dueAt }) => [dueAt, false]));
  for (const { dueAt } of openFailuresIn(ended)) isOpen.set(dueAt, true);
  for (const dueAt of closes) isOpen.set(dueAt, false);
  const chunks = await readChunksOf(store, before, [...isOpen.keys()], limits);
  const change = changeList(before.id, chunks, isOpen);
  const write = (part: ListChange, lost: number): ReturnType<typeof swapRecord> =>
    swapRecord(store, withList(swap, part, lost, notesFor(swap, kvs, runs)), limits);
  if (change.added.length === 0) return await write(change, 0);
  try {
    if (await hasSpaceForFailure(store, limits)) return await write(change, 0);
  } catch (error) {
    if (!(error instanceof NotDone) || error.reason !== "no-space") throw error;
  }
  // The list must never make a write fail. An older failure was counted when it happened.
  for (const dueAt of change.added) isOpen.delete(dueAt);
  const hasFailed = record.failedRuns > (before.record?.failedRuns ?? 0);
  const isLost = hasFailed && change.added.includes(before.record?.run?.dueAt ?? Number.NaN);
  return await write(changeList(before.id, chunks, isOpen), Number(isLost));
}

function withList(swap: Swap, change: ListChange, lost: number, notes: Rows): Swap {
  const { rows = [], also = [] } = swap;
  const writes = [...also, ...change.writes];
  const some = notes.slice(0, Math.max(0, WRITES_MAX - writes.length - rows.length));
  const record = withChange(swap.record, change, lost);
  return { ...swap, record, rows: [...rows, ...some], also: writes };
}

function withChange(record: ScheduleRecord, change: ListChange, lost: number): ScheduleRecord {
  const {
    count: before = 0,
    newest = Number.NEGATIVE_INFINITY,
    lost: earlier = 0,
  } = record.open ?? {};
  const count = Math.max(0, before + change.added.length - change.removed);
  return withOpenCount(record, {
    count,
    newest: count > 0 ? Math.max(newest, ...change.added) : undefined,
    lost: earlier + lost || undefined,
  });
}

type Rows = NonNullable<Swap["rows"]>;

/** The notes of later successes, except for slots that the swap writes or deletes anyway. */
function notesFor(
  { before, rows = [], also = [] }: Swap,
  kvs: readonly KeyValue[],
  runs: ReturnType<typeof runsOf>,
): Rows {
  const isWritten = (slot: string, one: Operation): boolean =>
    "key" in one && compareBytes(one.key, slotKey(before.id, slot)) === 0;
  return successNotes(kvs, runs).filter(
    ({ slot }) =>
      !rows.some((row) => row.slot === slot) && !also.some((one) => isWritten(slot, one)),
  );
}
