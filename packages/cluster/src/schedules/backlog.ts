/**
 * Finds the open failures of many schedules. They are always counted in the rows of the histories,
 * because a process of an older version wouldn't keep a count in the record right (schedules-12).
 */

import { keyAfter } from "@holdfast/kv";
import { Refused } from "../errors.ts";
import { readKeys } from "../keyspace/read-keys.ts";
import { shown } from "../known-options.ts";
import type { Platform } from "../platform.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { utc } from "./dates.ts";
import { dismissFailures } from "./dismiss.ts";
import { openFailuresIn, type PastRun, readRows, runsOf } from "./history.ts";
import { readRecord, type Stored, storedIn } from "./record.ts";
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
  /** One of the schedules has had failures that are no longer stored. */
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

/** The runs of a schedule, or none if it has never failed, which saves the read. */
export async function readRunsIfFailed(
  store: StorePort,
  stored: Stored,
  limits: CallOptions,
): Promise<readonly PastRun[]> {
  const { record } = stored;
  return record?.failedRuns ? runsOf(record, await readRows(store, stored, limits)) : [];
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
    const { run, retries: waiting = [], failedRuns = 0 } = stored.record ?? {};
    for (const dueAt of run?.isRetry ? [run.dueAt, ...waiting] : waiting)
      retries.push({ name, dueAt });
    if (!matchesSearch(name, selection.search)) return;
    const runs = await readRunsIfFailed(store, stored, limits);
    const open = openFailuresIn(runs).filter(
      ({ dueAt, endedAt }) => dueAt >= since && (endedAt ?? 0) <= endedUntil,
    );
    for (const { dueAt, endedAt } of open) failures.push({ name, dueAt, endedAt });
    const storedFailures = runs.filter(({ outcome }) => outcome === "failed").length;
    hasDropped ||= open.length > 0 && storedFailures < failedRuns;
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
  const byName = new Map<string, OpenFailure[]>();
  for (const one of failures) byName.set(one.name, [...(byName.get(one.name) ?? []), one]);
  const schedules = [...byName];
  let count = 0;
  while (schedules.length > 0) {
    const calls = schedules.splice(0, DISMISSALS_MAX).map(([name, own]) => {
      const isWanted = (run: PastRun): boolean => own.some((one) => isSameRun(one, run));
      return dismissFailures(platform, name, isWanted, limits);
    });
    for (const dueTimes of await Promise.all(calls)) count += dueTimes?.length ?? 0;
  }
  return count;
}

export function isSameRun(failure: OpenFailure, { dueAt, endedAt }: PastRun): boolean {
  return failure.dueAt === dueAt && failure.endedAt === endedAt;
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
