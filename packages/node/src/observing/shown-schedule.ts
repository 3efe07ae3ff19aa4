/** What the metrics, `holdfast status` and the live page know of a schedule. */

import type { ScheduleStatus } from "@holdfast/library";

/** A schedule with more facts from its record, as far as the record has them. */
export interface ShownSchedule extends ScheduleStatus {
  /** The process in which its last run has failed. */
  readonly failedOn?: string;
  /** The time from the first attempt of its last run to the end. */
  readonly lastRunMs?: number;
  /** How many stretches of times were left out. */
  readonly skips?: number;
}

/** How long its current attempt has been running; 0 if none is. */
export function runningMs({ state, run }: ScheduleStatus, now: number): number {
  return state === "running" && run !== null ? Math.max(0, now - run.beganAt) : 0;
}

/** Whether its last run has failed, and no operator has dismissed that failure. */
export function hasFailedLast({ last }: ScheduleStatus): boolean {
  return last?.hasFailed === true && last.dismissedAt === undefined;
}
