/** What is wrong with the user's jobs and locks, for `holdfast status` and the live page. */

import type { ScheduleStatus } from "@holdfast/library";
import { type SeenName, shown, waitedMs } from "@holdfast/library";
import { duration } from "../observing/sentences.ts";
import { hasFailedLast, type ShownSchedule } from "../observing/shown-schedule.ts";
import { shortText } from "./outline.ts";

/** "The job mail is failing" is made of `kind`, `name` and `state`. */
export interface WorkProblem {
  readonly kind: "job" | "lock";
  readonly name: string;
  readonly state: "stuck" | "overdue" | "failing" | "blocked" | "lost";
  /** Whole sentences with the name, the process and the remedy. */
  readonly text: string;
}

/**
 * A line of `holdfast status`. A pause and the sum of the open failures are not problems, so the
 * page's headline never has them.
 */
export interface WorkNote extends Omit<WorkProblem, "state"> {
  readonly state: WorkProblem["state"] | "paused" | "open";
}

export type JobState = "stuck" | "overdue" | "failing";

/** A run that has just begun isn't what has made its schedule late. */
const HUNG_MS = 5000;

export function scheduleProblem(schedule: ShownSchedule, now: number): WorkProblem | [] {
  const found = diagnose(schedule, now);
  if (found === undefined) return [];
  const { name } = schedule;
  return { kind: "job", name, state: found[0], text: `The job ${shown(name)} ${found[1]}.` };
}

export function pauseNote({ name, pausedAt }: ScheduleStatus, now: number): WorkNote | [] {
  if (pausedAt === undefined) return [];
  const pause = `The job ${shown(name)} has been paused for ${duration(now - pausedAt)}`;
  const text = `${pause}. To end the pause, run \`holdfast jobs resume\`.`;
  return { kind: "job", name, state: "paused", text };
}

/** The state of its problem, if it has one. */
export function jobStateOf(schedule: ShownSchedule, now: number): JobState | undefined {
  return diagnose(schedule, now)?.[0];
}

function diagnose(schedule: ShownSchedule, now: number): readonly [JobState, string] | undefined {
  const { state, run, overdueMs, aheadMs, error, failedOn } = schedule;
  if (aheadMs > 0) {
    const remedy = "Correct the clocks, and run `holdfast jobs repair`";
    return ["stuck", `is ${duration(aheadMs)} ahead because of a wrong clock. ${remedy}`];
  }
  const late = `is overdue by ${duration(overdueMs)}`;
  if (overdueMs > 0 && (state === "overdue" || state === "interrupted")) {
    return ["overdue", `${late}. Start a process that has its schedule`];
  }
  if (state === "running" && overdueMs > 0 && run !== null && now - run.beganAt >= HUNG_MS) {
    const cause = `its run${on(run.holder)} has lasted ${duration(now - run.beganAt)}`;
    return ["overdue", `${late}, because ${cause}. If it hangs, run \`holdfast jobs cancel\``];
  }
  if (!isFailing(schedule) || error === null) return undefined;
  const where = on(run?.retryAt ? run.holder : failedOn);
  const failure = `failed ${duration(now - error.at)} ago${where}: ${error.message}`;
  const remedy =
    "See the log of that process and `holdfast jobs history`, correct the cause, " +
    "and run `holdfast jobs retry`";
  return ["failing", `${failure.replace(/\.$/, "")}. ${remedy}`];
}

/** A run that an operator has canceled counts as failed, but is no news to anyone. */
export function isFailing(schedule: ScheduleStatus): boolean {
  const { run, last, error } = schedule;
  const isRetried = run !== null && (run.retryAt !== null || run.attempts > 1);
  if (isRetried && error !== null && error.at > (last?.endedAt ?? 0)) return true;
  return hasFailedLast(schedule) && last?.stoppedBy !== "cancel";
}

export function blockedProblem(seen: SeenName, now: number): WorkProblem {
  const { name, holders, calls } = seen;
  const others = holders.length > 1 ? ` and ${holders.length - 1} more` : "";
  const holder = shortText(holders[0]?.holder || `the lease ${holders[0]?.lease}`) + others;
  const waiting = calls === 1 ? "1 call waits" : `${calls || "some"} calls wait`;
  const held = `has been held by ${holder} for at least ${duration(waitedMs(seen, now), Math.floor)}`;
  const remedy = "If its task hangs, restart that process";
  return {
    kind: "lock",
    name,
    state: "blocked",
    text: `The lock ${shown(name)} ${held}, and ${waiting} for it. ${remedy}.`,
  };
}

export function lostProblem(name: string, holder: string, agoMs: number): WorkProblem {
  const loss = `The lease on ${shown(name)} was lost ${duration(agoMs)} ago${on(holder)}`;
  const remedy = "Unless that process has died, its log says why";
  return { kind: "lock", name, state: "lost", text: `${loss}. ${remedy}.` };
}

function on(holder: string | undefined): string {
  return holder ? ` on ${shortText(holder)}` : "";
}
