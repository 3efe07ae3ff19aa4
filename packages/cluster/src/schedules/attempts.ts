/** How the record of a schedule changes when an attempt begins or ends. */

import { pauseInRange } from "@holdfast/replica/internal";
import { bytesOf } from "../recipes/keys.ts";
import type { Run, RunStop, ScheduleRecord } from "./record.ts";
import { type Policy, RETRY_MS_MAX } from "./schedule-options.ts";

export type Holder = Pick<Run, "holder" | "token" | "lease" | "beganAt">;

/** A task that ends its process must not do so to one process after the other, forever. */
export const INTERRUPTIONS_MAX = 10;
/** A record of more than 1024 bytes couldn't be written to a full store. */
const MESSAGE_BYTES_MAX = 300;

/** Any run that begins fulfills the request of an operator. */
export function begun(record: ScheduleRecord, dueAt: number, holder: Holder): ScheduleRecord {
  const run = { id: holder.token, dueAt, attempts: 1, failures: 0, ...holder };
  return { ...record, run, isRequested: undefined };
}

/** The next attempt, after a failure or an interruption. */
export function resumed(record: ScheduleRecord, run: Run, holder: Holder): ScheduleRecord {
  const next = { ...run, ...holder, attempts: run.attempts + 1, retryAt: undefined };
  return { ...record, run: next, isRequested: undefined };
}

export function isHopeless({ attempts, failures }: Run): boolean {
  return attempts - failures >= INTERRUPTIONS_MAX;
}

/** With a message, the run has failed. */
export function ended(
  record: ScheduleRecord,
  { dueAt, attempts, holder }: Run,
  now: number,
  message?: string,
): ScheduleRecord {
  const hasFailed = message !== undefined;
  return {
    ...record,
    run: undefined,
    last: { dueAt, endedAt: now, attempts, hasFailed, ...(hasFailed && { holder }) },
    error: hasFailed ? errorOf(message, now) : record.error,
    runs: record.runs + 1,
    failedRuns: record.failedRuns + Number(hasFailed),
  };
}

/** Notes what has stopped the run that has just ended. A run that goes on stays as it is. */
export function stopped(record: ScheduleRecord, stoppedBy: RunStop | undefined): ScheduleRecord {
  const { run, last } = record;
  return stoppedBy && last && !run ? { ...record, last: { ...last, stoppedBy } } : record;
}

/** The run pauses until its next attempt. Without `pauseMs` it has failed. */
export function threw(
  record: ScheduleRecord,
  run: Run,
  { now, message }: { readonly now: number; readonly message: string },
  pauseMs: number | undefined,
): ScheduleRecord {
  if (pauseMs === undefined) return ended(record, run, now, message);
  const paused = { ...run, failures: run.failures + 1, retryAt: now + pauseMs };
  return { ...record, run: paused, error: errorOf(message, now) };
}

/** The pause if the running attempt throws, in ms; undefined if it is the last. */
export function pauseAfter(
  { failures }: Run,
  { attempts, retryMs }: Policy,
  jitter: number,
): number | undefined {
  if (failures + 1 >= attempts) return undefined;
  // The limit comes last, so that jitter only ever lengthens a pause.
  const pauseMs = pauseInRange(jitter, retryMs, Number.POSITIVE_INFINITY, failures + 1);
  return Math.min(pauseMs, RETRY_MS_MAX);
}

function errorOf(whole: string, at: number): ScheduleRecord["error"] {
  const characters = Array.from(whole.slice(0, MESSAGE_BYTES_MAX));
  let message = whole.slice(0, MESSAGE_BYTES_MAX + 1);
  while (bytesOf(JSON.stringify(message)).length > MESSAGE_BYTES_MAX) {
    characters.pop();
    message = `${characters.join("")}…`;
  }
  return { at, message };
}
