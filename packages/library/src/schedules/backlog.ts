/** Finds the open failures of many schedules. */

import { keyAfter } from "@holdfast/kv";
import { Refused } from "../errors.ts";
import { readKeys } from "../keyspace/read-keys.ts";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { utc } from "./dates.ts";
import { dismissFailures } from "./dismiss.ts";
import { historyOf, isRowless, openFailuresIn, type PastRun } from "./history.ts";
import { countedOpen, readRecord, type Stored, storedIn } from "./record.ts";
import { RECORD_KEYS, scheduleName } from "./record-keys.ts";
import { noSuchSchedule } from "./run-control.ts";

/** Which open failures to take. By default, all of all schedules. */
export interface FailureSelection {
  readonly name?: string | undefined;
  /** See `matchesSearch`. */
  readonly search?: string | undefined;
  /** The earliest due time. */
  readonly since?: number | undefined;
  /** Leaves out the runs that have ended later. */
  readonly endedUntil?: number | undefined;
}

/** A due time of a schedule. */
export interface DueTime {
  readonly name: string;
  readonly dueAt: number;
}

/** `endedAt` distinguishes the failure from a later one of the same time. */
export interface OpenFailure extends DueTime, Pick<PastRun, "endedAt"> {}

export interface Backlog {
  /** Oldest first, and never empty. */
  readonly failures: readonly OpenFailure[];
  /** The retries that are already waiting or running, also for times outside the selection. */
  readonly retries: readonly DueTime[];
  readonly summary: BacklogSummary;
}

/** What an operator confirms. */
export interface BacklogSummary {
  readonly count: number;
  readonly schedules: number;
  readonly oldestDueAt: number;
  readonly newestEndedAt: number;
  /** One of the schedules has had failures for which the lists had no space. */
  readonly hasDropped: boolean;
}

/** Records that are read at a time. */
const PAGE_KEYS = 250;
/** Schedules whose failures are dismissed at a time. */
const DISMISSALS_MAX = 20;

/** Whether the name contains the text, in upper or lower case. */
export function matchesSearch(name: string, search = ""): boolean {
  return name.toLowerCase().includes(search.toLowerCase());
}

/** The open failures of a schedule. It reads nothing if the record says that there are none. */
export async function readOpenFailures(
  store: StorePort,
  stored: Stored,
  limits: CallOptions,
): Promise<readonly PastRun[]> {
  const { record } = stored;
  if (record === undefined || (countedOpen(record) === 0 && !record.open?.lost)) return [];
  return openFailuresIn((await historyOf(store, stored, limits)).runs);
}

/**
 * Finds the selected open failures. `limits` applies to each read. Rejects with `Refused` if there
 * are none, and with the errors of the store.
 */
export async function findBacklog(
  store: StorePort,
  selection: FailureSelection,
  limits: CallOptions,
): Promise<Backlog> {
  const { since = Number.NEGATIVE_INFINITY, endedUntil = Number.POSITIVE_INFINITY } = selection;
  const [failures, retries]: [OpenFailure[], DueTime[]] = [[], []];
  let hasDropped = false;
  const visit = async ([name, stored]: readonly [string, Stored]): Promise<void> => {
    const { run, retries: waiting = [], open: list } = stored.record ?? {};
    for (const dueAt of run?.isRetry ? [run.dueAt, ...waiting] : waiting)
      retries.push({ name, dueAt });
    if (!matchesSearch(name, selection.search)) return;
    const open = (await readOpenFailures(store, stored, limits)).filter(
      ({ dueAt, endedAt }) => dueAt >= since && (endedAt ?? 0) <= endedUntil,
    );
    for (const { dueAt, endedAt } of open) failures.push({ name, dueAt, endedAt });
    hasDropped ||= list?.lost !== undefined;
  };
  for await (const page of recordPages(store, selection.name, limits))
    await Promise.all(page.map(visit));
  const [oldest] = failures.sort((one, other) => one.dueAt - other.dueAt);
  if (oldest === undefined) throw noOpenFailure(selection);
  const summary = {
    count: failures.length,
    schedules: new Set(failures.map(({ name }) => name)).size,
    oldestDueAt: oldest.dueAt,
    newestEndedAt: failures.reduce((newest, { endedAt }) => Math.max(newest, endedAt ?? 0), 0),
    hasDropped,
  };
  return { failures, retries, summary };
}

/** Dismisses the failures that are still open, and resolves with their number. */
export async function dismissAll(
  platform: Pick<Platform, "store" | "date">,
  { failures }: Backlog,
  limits: CallOptions,
): Promise<number> {
  const byName = new Map<string, Map<number, OpenFailure>>();
  for (const one of failures)
    byName.set(one.name, (byName.get(one.name) ?? new Map()).set(one.dueAt, one));
  const schedules = [...byName];
  let count = 0;
  while (schedules.length > 0) {
    const calls = schedules.splice(0, DISMISSALS_MAX).map(([name, own]) => {
      const isWanted = (run: PastRun): boolean => isSameRun(own.get(run.dueAt), run);
      return dismissFailures(platform, name, isWanted, limits);
    });
    for (const outcome of await Promise.all(calls)) count += outcome?.dueTimes.length ?? 0;
  }
  return count;
}

/** The failure may have lost its row since it was found. */
export function isSameRun(failure: OpenFailure | undefined, run: PastRun): boolean {
  return failure?.dueAt === run.dueAt && (failure.endedAt === run.endedAt || isRowless(run));
}

/** The record with this name, or else all records. */
async function* recordPages(
  store: StorePort,
  name: string | undefined,
  limits: CallOptions,
): AsyncGenerator<readonly (readonly [string, Stored])[]> {
  if (name !== undefined) {
    const stored = await readRecord(store, name, limits);
    if (stored.record === undefined) throw noSuchSchedule(name);
    return yield [[name, stored]];
  }
  for (let keys = RECORD_KEYS; ; ) {
    const { kvs, revision } = await readKeys(store, keys, limits, { limit: PAGE_KEYS });
    yield kvs.map((kv) => [scheduleName(kv.key), storedIn(kv, revision)]);
    const last = kvs[PAGE_KEYS - 1];
    if (last === undefined) return;
    keys = { ...keys, key: keyAfter(last.key) };
  }
}

function noOpenFailure({ name, since }: FailureSelection): Refused {
  const subject = name === undefined ? "No schedule has an" : `The schedule ${shown(name)} has no`;
  const when = since === undefined ? "" : ` that was due at ${utc(since)} or later`;
  return new Refused(`${subject} open failure${when}`);
}
