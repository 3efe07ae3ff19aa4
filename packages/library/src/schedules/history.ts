/**
 * What became of the due times of a schedule (schedules-9). Each row is a key of its own, which is
 * written together with the record, so it needs no log entry and no read.
 *
 * A row takes the slot of an older one: there is a ring of slots for each kind of row, and a
 * counter in the record says which is next. Failures have their own ring, so successes can't
 * displace them.
 */

import type { KeyValue, Operation } from "@holdfast/kv";
import { textOf } from "../keyspace/keys.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { type Chunk, type ListPart, readChunks, readChunksFrom } from "./open-list.ts";
import { RUN_STOPS, readRecord, type ScheduleRecord, type Stored, type Stretch } from "./record.ts";
import { historyKeys, slotIn } from "./record-keys.ts";
import type { SlotWrite } from "./record-swap.ts";

/** An item of `schedules.history()`. Times are in ms since 1970. */
export interface PastRun {
  /** Of skipped times, the first. */
  readonly dueAt: number;
  /** `skipped` stands for a stretch of times that were left out. A canceled run has failed. */
  readonly outcome: "ok" | "failed" | "skipped";
  /** When its first attempt began. Null for skipped times, and if it wasn't recorded. */
  readonly beganAt: number | null;
  /** Null for skipped times, and for an open failure of which only the due time is left. */
  readonly endedAt: number | null;
  readonly attempts: number;
  /** The machine and process of its last attempt. Null like `beganAt`. */
  readonly holder: string | null;
  /** Of its last attempt that has failed, also if a later one has succeeded. */
  readonly error: string | null;
  /** The last of the skipped times. */
  readonly lastDueAt?: number;
  /** See `ScheduleStatus.last`. */
  readonly stoppedBy?: "time-limit" | "cancel" | "signal";
  /** An operator has asked for this run with `retry`. */
  readonly isRetry?: boolean;
  /** Set on a failure whose due time has succeeded since: the end of that run. */
  readonly succeededAt?: number;
  /** Set on a failure whose due time an operator has dismissed: when that was. */
  readonly dismissedAt?: number;
  /** Set on the oldest row if rows of failures are no longer stored: how many. */
  readonly droppedFailures?: number;
}

/** A row as it is stored. The n-th run has the place 2n, and a stretch after it 2n + 1. */
interface Row extends PastRun {
  readonly place: number;
}

/** The newest rows are shown whatever their outcome, and of the older ones only failures. */
const NEWEST_ROWS = 30;
export const OLDER_FAILURES = 10;
/** Of the open failures that have no row, only the newest are shown. */
const ROWLESS_MAX = 200;

/** A slot is the letter of its ring and a number. */
const RINGS = {
  o: NEWEST_ROWS,
  s: NEWEST_ROWS,
  f: NEWEST_ROWS + OLDER_FAILURES,
  // For a process of 0.10, which ignores `successNotes`, a successful retry must outlast the
  // failure that it answers. Meanwhile, every failure before or after that one may be retried too.
  r: 2 * (NEWEST_ROWS + OLDER_FAILURES),
} as const;

/** Whether the row in a slot is a failure, or a retry that must be kept for as long. */
export function isOfFailure(slot: string): boolean {
  return slot.startsWith("f") || slot.startsWith("r");
}

/**
 * Stores a run that has ended. The counters of `record` include it. `isAnswer` says that the run
 * has succeeded for a time that had failed.
 */
export function runWrite(record: ScheduleRecord, run: PastRun, isAnswer = false): SlotWrite {
  const { runs, failedRuns, goodRetries = 0 } = record;
  const row = { place: 2 * runs, ...run };
  if (run.outcome === "failed") return writeOf("f", failedRuns, row);
  if (isAnswer) return writeOf("r", goodRetries, row);
  return writeOf("o", runs - failedRuns - goodRetries, row);
}

/** Stores the times that were left out before the run that begins. */
export function stretchWrite(record: ScheduleRecord, stretch: Stretch): SlotWrite {
  return writeOf("s", record.skips ?? 0, stretchRow(record, stretch));
}

/** The last run, as far as the record itself tells. */
export function lastRunIn({ last, error }: ScheduleRecord): PastRun | undefined {
  if (last === undefined) return undefined;
  const { dueAt, beganAt, endedAt, attempts, holder, hasFailed, stoppedBy, dismissedAt } = last;
  const message = hasFailed && error?.at === endedAt ? error?.message : undefined;
  const outcome = hasFailed ? "failed" : "ok";
  return pastRunOf({
    dueAt,
    outcome,
    beganAt,
    endedAt,
    attempts,
    holder,
    error: message,
    stoppedBy,
    dismissedAt,
  });
}

/** Times that were left out, and wait in the record for the next run that is due. */
export function notedStretch({ skipped, after }: ScheduleRecord): Stretch | undefined {
  // A process of version 0.8 leaves the note as it is when it begins a run.
  return skipped !== undefined && skipped.from > after ? skipped : undefined;
}

/** A record, and all that is stored of its runs. */
export interface History extends Stored {
  /** The keys of its rows. */
  readonly kvs: readonly KeyValue[];
  /** The list of its open failures, as far as it was read. */
  readonly chunks: readonly Chunk[];
  /** Newest first, and then the open failures that have no row. Empty without a record. */
  readonly runs: readonly PastRun[];
}

/**
 * With `part`, open failures outside of that part of the list are missing if they have no row.
 * Rejects like `StorePort.range`.
 */
export async function readHistory(
  store: StorePort,
  name: string,
  limits: CallOptions,
  part?: ListPart,
): Promise<History> {
  return await historyOf(store, await readRecord(store, name, limits), limits, part);
}

/** Like `readHistory`, for a record that has been read. */
export async function historyOf(
  store: StorePort,
  stored: Stored,
  limits: CallOptions,
  part?: ListPart,
): Promise<History> {
  if (stored.record === undefined) return { ...stored, kvs: [], chunks: [], runs: [] };
  // In this order, or a failure that happens in between would seem to have lost its row.
  const chunks = await (part === undefined
    ? readChunks(store, stored, limits)
    : readChunksFrom(store, stored, part, limits));
  const kvs = await readRows(store, stored, limits);
  return { ...stored, kvs, chunks, runs: runsOf(stored.record, kvs, chunks) };
}

/**
 * The deletes of the failures whose times will run again because of a repair. The row of such a run
 * is an ordinary one, so the failure would outlast it, and could be retried after its success.
 */
export function deletesOfFailures(kvs: readonly KeyValue[], after: number): Operation[] {
  const isRepeated = ({ outcome, dueAt }: Row): boolean => outcome === "failed" && dueAt > after;
  const found = kvs.filter((kv) => [decodeRow(kv)].flat().some(isRepeated));
  return found.slice(0, RINGS.f).map(({ key }) => ({ kind: "delete-range", key }));
}

/** Rejects like `StorePort.range`. */
export async function readRows(
  store: StorePort,
  { id }: Stored,
  limits: CallOptions,
): Promise<readonly KeyValue[]> {
  const limit = Object.values(RINGS).reduce((sum, slots) => sum + slots);
  return (await store.range({ ...historyKeys(id), limit }, limits)).kvs;
}

/** `History.runs`, from the keys of a record's `historyKeys`, the record itself, and its list. */
export function runsOf(
  record: ScheduleRecord,
  kvs: readonly Pick<KeyValue, "value">[],
  chunks: readonly Chunk[] = [],
): PastRun[] {
  const rows = withRowsOfRecord(record, kvs.flatMap(decodeRow));
  rows.sort((one, other) => other.place - one.place);
  const runs = markClosed(moveStretchesBack(rows));
  const withRow = new Set(newestOfEachTime(runs).map(({ dueAt }) => dueAt));
  for (const { times } of chunks.toReversed()) {
    for (const dueAt of times.toReversed()) if (!withRow.has(dueAt)) runs.push(rowless(dueAt));
  }
  return runs;
}

/** What `Schedules.history` returns. */
export function shownRuns({ record, runs: all }: History): PastRun[] {
  const runs = all.filter((run) => !isRowless(run));
  const older = runs.slice(NEWEST_ROWS).filter(({ outcome }) => outcome === "failed");
  // Otherwise the rows of an operator's retries would displace the times that still need one.
  const wanted = new Set(newestOfEachTime(runs).filter(needsRetry));
  const ranked = older.toSorted(
    (one, other) => Number(wanted.has(other)) - Number(wanted.has(one)),
  );
  const kept = new Set([...ranked.slice(0, OLDER_FAILURES), ...openFailuresIn(runs)]);
  const shown = [...runs.slice(0, NEWEST_ROWS), ...older.filter((run) => kept.has(run))];
  shown.push(...all.slice(runs.length, runs.length + ROWLESS_MAX));
  const stored = runs.filter(({ outcome }) => outcome === "failed").length;
  const [oldest, droppedFailures] = [shown.at(-1), (record?.failedRuns ?? 0) - stored];
  return oldest && droppedFailures > 0 ? shown.with(-1, { ...oldest, droppedFailures }) : shown;
}

/**
 * An open failure is a due time whose newest outcome is a failure that was neither canceled nor
 * dismissed. Takes and returns runs with the newest first.
 */
export function openFailuresIn<T extends PastRun>(runs: readonly T[]): T[] {
  return newestOfEachTime(runs).filter((run) => needsRetry(run) && run.stoppedBy !== "cancel");
}

/** Whether a run has failed, and its time has neither succeeded since nor been dismissed. */
export function needsRetry({ outcome, succeededAt, dismissedAt }: PastRun): boolean {
  return outcome === "failed" && succeededAt === undefined && dismissedAt === undefined;
}

/** Whether it is an open failure of which only the due time is left. */
export function isRowless({ outcome, endedAt }: PastRun): boolean {
  return outcome === "failed" && endedAt === null;
}

/** The keys among the rows of one schedule that have an open failure, with their rows. */
export function openRowsIn(kvs: readonly KeyValue[]): Map<KeyValue, PastRun> {
  const keys = new Map(
    kvs.flatMap((kv) => [decodeRow(kv)].flat().map((row) => [row, kv] as const)),
  );
  const open = new Set(openFailuresIn([...keys.keys()].sort((a, b) => b.place - a.place)));
  return new Map([...keys].flatMap(([row, kv]) => (open.has(row) ? [[kv, row] as const] : [])));
}

/**
 * Writes `succeededAt` into the rows of failures whose times have succeeded in `runs`. The retries
 * of a long list displace the row of that success, and the time would then be open again.
 */
export function successNotes(kvs: readonly KeyValue[], runs: readonly PastRun[]): SlotWrite[] {
  const closed = runs.filter(({ succeededAt }) => succeededAt !== undefined);
  return kvs.flatMap((kv) => {
    const [row] = closed.length > 0 ? [decodeRow(kv)].flat() : [];
    if (row?.outcome !== "failed" || row.succeededAt !== undefined) return [];
    const { succeededAt } =
      closed.find((one) => one.dueAt === row.dueAt && one.endedAt === row.endedAt) ?? {};
    if (succeededAt === undefined) return [];
    return { slot: slotIn(kv.key).slot, json: JSON.stringify({ ...row, succeededAt }) };
  });
}

function newestOfEachTime<T extends PastRun>(newestFirst: readonly T[]): T[] {
  const seen = new Set<number>();
  return newestFirst.filter(
    ({ outcome, dueAt }) => outcome !== "skipped" && !seen.has(dueAt) && seen.add(dueAt),
  );
}

/** The row of the last run may have given way, or a process of version 0.8 has written none. */
function withRowsOfRecord(record: ScheduleRecord, stored: readonly Row[]): Row[] {
  const [rows, last, stretch] = [[...stored], lastRunIn(record), notedStretch(record)];
  const place = 2 * (record.last?.nth ?? record.runs);
  if (last !== undefined && !rows.some((row) => row.place === place)) rows.push({ place, ...last });
  // The rows were read after the record, so the next run may have stored the stretch meanwhile.
  const isStored = rows.some((row) => row.outcome === "skipped" && row.dueAt === stretch?.from);
  if (stretch !== undefined && !isStored) rows.push(stretchRow(record, stretch));
  return rows;
}

/** A stretch is stored with the next timed run, so it may belong before earlier extra runs. */
function moveStretchesBack(newestFirst: readonly Row[]): Row[] {
  const rows: Row[] = [];
  for (const row of newestFirst) {
    const newer = rows.at(-1);
    const isLater = newer?.outcome === "skipped" && (row.beganAt ?? 0) > newer.dueAt;
    rows.splice(rows.length - Number(isLater), 0, row);
  }
  return rows;
}

/** Each failure shows how its time was closed, as the row that says so may not be shown. */
function markClosed(newestFirst: readonly Row[]): PastRun[] {
  const newest = new Map<number, PastRun>();
  return newestFirst.map(({ place, ...run }) => {
    if (run.outcome === "skipped") return run;
    const { outcome, endedAt, dismissedAt } = newest.get(run.dueAt) ?? run;
    if (!newest.has(run.dueAt)) newest.set(run.dueAt, run);
    if (run.outcome === "ok") return run;
    if (outcome === "ok") return { ...run, succeededAt: endedAt ?? 0 };
    return dismissedAt === undefined ? run : { dismissedAt, ...run };
  });
}

function rowless(dueAt: number): PastRun {
  return {
    dueAt,
    outcome: "failed",
    beganAt: null,
    endedAt: null,
    attempts: 0,
    holder: null,
    error: null,
  };
}

function stretchRow({ runs }: ScheduleRecord, { from, to }: Stretch): Row {
  return { place: 2 * runs + 1, ...pastRunOf({ dueAt: from, outcome: "skipped", lastDueAt: to }) };
}

function writeOf(ring: keyof typeof RINGS, count: number, row: Row): SlotWrite {
  return { slot: `${ring}${count % RINGS[ring]}`, json: JSON.stringify(row) };
}

/** Empty if the value is not a row: clients of etcd can write to any key. */
function decodeRow({ value }: Pick<KeyValue, "value">): Row | [] {
  try {
    const row: Row = JSON.parse(textOf(value));
    const isRow = Number.isFinite(row.place) && Number.isFinite(row.dueAt);
    return isRow ? { place: row.place, ...pastRunOf(row) } : [];
  } catch {
    return [];
  }
}

/** Leaves out whatever has the wrong type. */
export function pastRunOf(given: { readonly [K in keyof PastRun]?: unknown }): PastRun {
  const number = (value: unknown): number | null => (typeof value === "number" ? value : null);
  const text = (value: unknown): string | null => (typeof value === "string" ? value : null);
  const { outcome, lastDueAt, dismissedAt, succeededAt } = given;
  const stoppedBy = RUN_STOPS.find((one) => one === given.stoppedBy);
  return {
    dueAt: number(given.dueAt) ?? 0,
    outcome: outcome === "failed" || outcome === "skipped" ? outcome : "ok",
    beganAt: number(given.beganAt),
    endedAt: number(given.endedAt),
    attempts: number(given.attempts) ?? 0,
    holder: text(given.holder),
    error: text(given.error),
    ...(typeof lastDueAt === "number" && { lastDueAt }),
    ...(stoppedBy && { stoppedBy }),
    ...(given.isRetry === true && { isRetry: true }),
    ...(typeof succeededAt === "number" && { succeededAt }),
    ...(typeof dismissedAt === "number" && { dismissedAt }),
  };
}
