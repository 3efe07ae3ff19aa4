/**
 * Finds the missed times that a changed rule shares with the rule that it has replaced.
 *
 * A process can't ask the rule of an earlier release, so it knows only what that rule's plan says.
 * Usually that is one time. But a pause can hold back any number of times, so a plan that is stored
 * during a pause also has the interval between its first two times (schedules-3).
 */

import type { Plan } from "./record.ts";
import type { Timetable } from "./timetable.ts";

/** Two rules may never meet, and a rule with a time zone is slow. */
const PROBES_MAX = 200;
const NEVER = Number.POSITIVE_INFINITY;

/**
 * The first time of `plan` that `timetable` has too, up to `end`; or Infinity. The times of a plan
 * end where a later one of `plans` begins.
 */
export function firstSharedTime(
  timetable: Timetable,
  plan: Plan,
  plans: readonly Plan[],
  end: number,
): number {
  const { since, next, stepMs } = plan;
  if (next > end) return NEVER;
  if (timetable.next(next - 1) === next) return next;
  if (stepMs === undefined) return NEVER;
  const replacedAt = Math.min(end, ...plans.map((one) => one.since).filter((at) => at > since));
  for (let probe = 0, at = next + stepMs; probe < PROBES_MAX && at <= replacedAt; probe++) {
    const own = timetable.next(at - 1) ?? NEVER;
    if (own === at) return at;
    at = next + Math.ceil((own - next) / stepMs) * stepMs;
  }
  return NEVER;
}

/** The plans of a pause that still have times after `dueAt`, from their first such time on. */
export function plansAfter(plans: readonly Plan[], dueAt: number, end: number): Plan[] {
  return plans.flatMap(({ since, next, stepMs }) => {
    if (stepMs === undefined) return [];
    const steps = Math.max(0, Math.floor((dueAt - next) / stepMs) + 1);
    const rest = { since: Math.max(since, dueAt), next: next + steps * stepMs, stepMs };
    const isReplaced = plans.some((one) => one.since > since && one.since < rest.next);
    return rest.next > end || isReplaced ? [] : rest;
  });
}
