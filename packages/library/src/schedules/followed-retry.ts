/**
 * Asks for the retry of one open failure, and follows it to its end. All calls reject with the
 * errors of the store.
 */

import type { Platform } from "../platform.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { JoinedSignal, pause } from "../waiting/signals.ts";
import { type DueTime, isSameRun, type OpenFailure } from "./backlog.ts";
import { openFailuresIn, readHistory } from "./history.ts";
import { swapOutcome } from "./outcome-swap.ts";
import { holderKey, type Run, readRecord } from "./record.ts";
import { RETRIES_MAX, withRetry } from "./retries.ts";

/**
 * - `failed`: the time has failed again, or its retry was canceled.
 * - `closed`: the failure was dismissed, or removed with its schedule.
 * - `skipped`: no process has begun the retry, so the failure is still open.
 */
export type RetryOutcome = "succeeded" | "failed" | "closed" | "skipped";

type Parts = Pick<Platform, "store" | "date" | "clock">;

/** A process that has the schedule begins a retry much sooner, even after an election. */
const UNATTENDED_MS = 10_000;
/** A retry waits this long for another run of its schedule, which may hang. */
const BLOCKED_MS = 60_000;
const POLL_MS_MIN = 10;
const POLL_MS_MAX = 500;

export async function retryOnce(
  platform: Parts,
  failure: OpenFailure,
  limits: CallOptions,
): Promise<RetryOutcome> {
  const goodRetries = await queueIfOpen(platform, failure, limits);
  await followRetry(platform, failure, limits);
  const { record, runs } = await readHistory(platform.store, failure.name, limits, {
    from: failure.dueAt,
    count: 1,
  });
  const run = runs.find(({ dueAt, outcome }) => dueAt === failure.dueAt && outcome !== "skipped");
  if (run === undefined) {
    // The budget of the histories may drop the row of a success at once.
    const hasSucceeded = goodRetries !== undefined && (record?.goodRetries ?? 0) > goodRetries;
    return hasSucceeded ? "succeeded" : "closed";
  }
  if (run.outcome === "ok" || run.succeededAt !== undefined) return "succeeded";
  if (!isSameRun(failure, run)) return "failed";
  return run.dismissedAt === undefined ? "skipped" : "closed";
}

/**
 * Waits for a retry to end. If it doesn't begin, it is withdrawn, also if a stopped call has queued
 * it. Otherwise such retries would add up, and all begin at once when a process returns.
 */
export async function followRetry(
  platform: Parts,
  retry: DueTime,
  limits: CallOptions,
): Promise<void> {
  while (!(await awaitRetry(platform, retry, limits)))
    if (await withdraw(platform, retry, limits)) return;
}

/**
 * Resolves with true once the time neither waits for a retry nor runs, or once the process of that
 * run has gone and no other takes over. Resolves with false if the retry doesn't begin.
 */
async function awaitRetry(
  platform: Parts,
  { name, dueAt }: DueTime,
  limits: CallOptions,
): Promise<boolean> {
  const { store, clock } = platform;
  let [attendedAt, movedAt, place] = [0, 0, Number.NaN];
  for (let pollMs = POLL_MS_MIN; ; pollMs = Math.min(2 * pollMs, POLL_MS_MAX)) {
    const { run, retries = [] } = (await readRecord(store, name, limits)).record ?? {};
    const hasBegun = run?.dueAt === dueAt;
    if (!hasBegun && !retries.includes(dueAt)) return true;
    const now = clock.now();
    if (retries.indexOf(dueAt) !== place) [attendedAt, movedAt] = [now, now];
    place = retries.indexOf(dueAt);
    if (await isAttended(platform, name, run, limits)) attendedAt = now;
    if (now > attendedAt + UNATTENDED_MS) return hasBegun;
    if (!hasBegun && now > movedAt + BLOCKED_MS) return false;
    await pause(clock, pollMs, limits.signal ?? new JoinedSignal());
  }
}

/** Resolves with the record's `goodRetries` if this call has queued the retry. */
async function queueIfOpen(
  { store, date }: Parts,
  failure: OpenFailure,
  limits: CallOptions,
): Promise<number | undefined> {
  const { name, dueAt } = failure;
  for (;;) {
    const before = await readHistory(store, name, limits, { from: dueAt, count: 1 });
    const isOpen = openFailuresIn(before.runs).some((run) => isSameRun(failure, run));
    const next = isOpen && before.record ? withRetry(before.record, dueAt, date()) : undefined;
    if (next === undefined || (next.retries?.length ?? 0) > RETRIES_MAX) return undefined;
    const isAdded = (next.retries?.length ?? 0) > (before.record?.retries?.length ?? 0);
    const record = isAdded ? { ...next, bulkRetry: dueAt } : next;
    const now = await swapOutcome(store, { name, before, record }, limits);
    if (now.isWritten) return record.goodRetries ?? 0;
  }
}

/** Leaves a retry that an operator has asked for. Resolves with false if it has begun after all. */
async function withdraw(
  { store }: Parts,
  { name, dueAt }: DueTime,
  limits: CallOptions,
): Promise<boolean> {
  for (
    let before = await readRecord(store, name, limits);
    before.record?.retries?.includes(dueAt);
  ) {
    if (before.record.bulkRetry !== dueAt) return true;
    const rest = before.record.retries.filter((other) => other !== dueAt);
    const retries = rest.length > 0 ? rest : undefined;
    const record = { ...before.record, retries, bulkRetry: undefined };
    const now = await swapOutcome(store, { name, before, record }, limits);
    if (now.isWritten) return true;
    before = now;
  }
  return false;
}

/** Whether a process holds the run, or the run's next attempt isn't due yet. */
async function isAttended(
  { store, date }: Parts,
  name: string,
  run: Run | undefined,
  limits: CallOptions,
): Promise<boolean> {
  if (run === undefined) return false;
  if (run.retryAt !== undefined) return run.retryAt > date();
  return (await store.range({ key: holderKey(name, run), countOnly: true }, limits)).count > 0;
}
