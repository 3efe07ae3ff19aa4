/**
 * Finds the missed times that a changed rule shares with the rule that it has replaced.
 *
 * A process can't ask the rule of an earlier release, so it knows only what that rule's plan says.
 * Usually that is one time. But a pause can hold back any number of times, so a plan that is stored
 * during a pause also has the intervals between its later times (schedules-3). A plan never claims
 * a time that its rule hasn't given, because the new rule would then run a time that wasn't due.
 */

import type { Plan } from "./record.ts";
import type { Timetable } from "./timetable.ts";

/** Two rules may never meet, and a rule with a time zone is slow. */
const PROBES_MAX = 200;
/** A rule with `nextRun` is asked for this many times ahead. */
const TIMES_MAX = 60;
/** A record must stay small. This many intervals cover the days of a week. */
const STEPS_MAX = 7;
const NEVER = Number.POSITIVE_INFINITY;

/** Describes the times after `next` by the shortest cycle of intervals that covers the most. */
export function laterTimes(timetable: Timetable, next: number): Pick<Plan, "stepsMs" | "until"> {
  const gaps = gapsAfter(timetable, next, timetable.isEven ? 1 : TIMES_MAX);
  if (gaps.length === 0) return {};
  if (timetable.isEven) return { stepsMs: gaps };
  const coverage = gaps.slice(0, STEPS_MAX).map((_, last) => {
    const miss = gaps.findIndex((ms, at) => ms !== gaps[at % (last + 1)]);
    return miss < 0 ? gaps.length : miss;
  });
  const count = Math.max(...coverage);
  const stepsMs = gaps.slice(0, coverage.indexOf(count) + 1);
  return { stepsMs, until: next + sumOf(gaps.slice(0, count)) };
}

/** Whether `timetable` goes on from the plan's first time as the plan does, for one cycle. */
export function hasSameSteps(timetable: Timetable, { next, stepsMs, until }: Plan): boolean {
  let at = next;
  for (const ms of stepsMs ?? []) {
    if (at + ms > (until ?? NEVER)) break;
    if (timetable.next(at) !== at + ms) return false;
    at += ms;
  }
  return true;
}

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
  const { since, next } = plan;
  if (next > end) return NEVER;
  if (timetable.next(next - 1) === next) return next;
  const replacedAt = Math.min(end, ...plans.map((one) => one.since).filter((at) => at > since));
  let rest = restFrom(plan, next + 1);
  for (
    let probe = 0;
    probe < PROBES_MAX && rest !== undefined && rest.next <= replacedAt;
    probe++
  ) {
    const own = timetable.next(rest.next - 1);
    if (own === null || own === rest.next) return own ?? NEVER;
    rest = restFrom(rest, own);
  }
  return NEVER;
}

/** The plans of a pause that still have times after `dueAt`, from their first such time on. */
export function plansAfter(plans: readonly Plan[], dueAt: number, end: number): Plan[] {
  return plans.flatMap((plan) => {
    const rest = restFrom(plan, dueAt + 1);
    if (rest === undefined || rest.next > end) return [];
    const isReplaced = plans.some(({ since }) => since > plan.since && since < rest.next);
    return isReplaced ? [] : { ...rest, since: Math.max(plan.since, dueAt) };
  });
}

/** The plan of a pause from its first time at or after `from`. Undefined if it knows none. */
function restFrom({ since, next: first, stepsMs, until }: Plan, from: number): Plan | undefined {
  if (stepsMs === undefined) return undefined;
  const cycleMs = sumOf(stepsMs);
  let next = first + Math.max(0, Math.floor((from - first) / cycleMs)) * cycleMs;
  let taken = 0;
  for (; next < from && taken < stepsMs.length; taken++) next += stepsMs[taken] as number;
  if (next > (until ?? NEVER)) return undefined;
  return { since, next, stepsMs: [...stepsMs.slice(taken), ...stepsMs.slice(0, taken)], until };
}

function gapsAfter(timetable: Timetable, first: number, count: number): readonly number[] {
  const gaps: number[] = [];
  try {
    for (let at = first; gaps.length < count; ) {
      const next = timetable.next(at);
      if (next === null) break;
      gaps.push(next - at);
      at = next;
    }
  } catch {
    // Some rules can't answer for distant times. The plan then ends with the last answer.
  }
  return gaps;
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, one) => sum + one, 0);
}
