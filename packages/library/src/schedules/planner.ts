/**
 * Decides what is due, from the record of a schedule and the rule and clock of this process.
 *
 * The times of the rule are due from the moment at which this process got the schedule. An earlier
 * time was missed only if a process had planned it, which means that it had stored it as its next
 * time. If this rule gives the same answer as that plan, it continues the plan, and so the times
 * after the planned one were missed, too. Rules are never compared in any other way (schedules-3).
 *
 * The plan of a release that was rolled back must go, or a second rollout would take its time for
 * missed. A process drops such a plan when it starts with an earlier rule, or when it sees the
 * planned time pass without a run. With `missed: "all"`, each rule stores its plan in a pause, and
 * the plan stays until its times have run, so that a deployment during the pause loses none.
 */

import { notedStretch } from "./history.ts";
import type { Plan, ScheduleRecord } from "./record.ts";
import type { Policy } from "./schedule-options.ts";
import { firstSharedTime, hasSameSteps, laterTimes, plansAfter } from "./shared-times.ts";
import { SKEW_MS } from "./status.ts";
import type { Timetable } from "./timetable.ts";

/** A run can begin this late without an outage: an election, beside the TTL of a dead holder. */
const SLACK_MS = 5000;
/** Keeps the record small. The oldest plan makes way for a new one. */
const PLANS_MAX = 3;
const NEVER = Number.POSITIVE_INFINITY;

export class Planner {
  /** How long the current step has waited for other schedules, which doesn't count as late. */
  queuedMs = 0;
  readonly #timetable: Timetable;
  readonly #policy: Policy;
  /** When `schedule` was called, or when the record was last removed or repaired. */
  #from: number;
  /** The `after` of the last record that was seen. */
  #seenAfter: number | undefined;
  /** The `after` of the last record that had the plan of this process. */
  #plannedAfter: number | undefined;
  /** The `pausedAt` of the last pause in which the record had the plan of this process. */
  #plannedPause: number | undefined;
  /** The record's `resumedAt`. `at` is earlier if the operator's clock was ahead of this one. */
  #resumed: { readonly stored: number; readonly at: number } | undefined;

  constructor(timetable: Timetable, policy: Policy, now: number) {
    this.#timetable = timetable;
    this.#policy = policy;
    this.#from = now;
  }

  /** Starts again if the record was removed or repaired, or if the clock was set far back. */
  see(record: ScheduleRecord | undefined, now: number): void {
    const isReset = (record?.after ?? -NEVER) < (this.#seenAfter ?? -NEVER);
    this.#seenAfter = record?.after;
    const stored = record?.resumedAt;
    if (stored === undefined) this.#resumed = undefined;
    else if (stored !== this.#resumed?.stored || this.#resumed.at > now)
      this.#resumed = { stored, at: Math.min(stored, now) };
    if (!isReset && this.#from <= now) return;
    this.#from = now;
    this.#plannedAfter = undefined;
  }

  /** The first time of a new record. May be Infinity. */
  get firstAt(): number {
    return this.#timetable.next(this.#from) ?? NEVER;
  }

  /** The first time that hasn't begun and isn't skipped. May be Infinity. */
  upcoming(record: ScheduleRecord, now: number): number {
    // A wrong clock has moved the record ahead, perhaps further than the rule can answer.
    if (record.after > now + SKEW_MS) return record.after;
    if (this.#policy.missed !== "none") return this.#firstOwed(record);
    return this.#timetable.next(this.#since(record, now)) ?? NEVER;
  }

  /** The time for which a new run should begin now, if any. */
  due(record: ScheduleRecord, now: number): number | undefined {
    if (record.pausedAt !== undefined) return undefined;
    const first = this.upcoming(record, now);
    if (first > now) return undefined;
    const own = this.#timetable.next(this.#since(record, now)) ?? NEVER;
    return this.#policy.missed === "all" || own > now ? first : this.#timetable.latest(own, now);
  }

  /**
   * The record in which no time up to `dueAt` begins any more. It drops the plans of other rules,
   * and the processes that still have those store them again. Only the times that a pause has held
   * back stay planned. It notes the times that are left out.
   */
  past(record: ScheduleRecord, dueAt: number, now: number): ScheduleRecord {
    const since = Math.max(dueAt, this.#since(record, now));
    const noted = this.#withSkipped(record, dueAt - 1) ?? { ...record, skipped: undefined };
    const others = record.plans?.filter((plan) => !this.#continues(record, plan));
    const plans = others && plansAfter(others, dueAt, since);
    return this.#withPlan({ ...noted, after: dueAt, next: null, plans }, since);
  }

  /** Asks the rule all that the start of a run would ask, and throws what it throws. */
  rehearse(record: ScheduleRecord, now: number): void {
    const dueAt = record.run === undefined ? this.due(record, now) : undefined;
    if (dueAt !== undefined) this.past(record, dueAt, now);
  }

  /** When this process should store its plan, although no run begins. May be Infinity. */
  planAt(record: ScheduleRecord, now: number): number {
    const { after, next, run } = record;
    const upcoming = this.upcoming(record, now);
    if (upcoming === after) return NEVER;
    if (this.#lacksPlanForPause(record)) return -NEVER;
    if (upcoming <= now) return NEVER;
    // Only once between two runs, or processes that disagree would overwrite each other forever.
    if (this.#plannedAfter !== after) {
      const isStored =
        upcoming === NEVER ||
        plansOf(record).some((plan) => plan.next === upcoming && this.#continues(record, plan));
      // Operators see the next time of the newest process.
      const isShown = this.#plannedAfter !== undefined || (next ?? NEVER) === upcoming;
      if (!isStored || !isShown) return -NEVER;
      this.#plannedAfter = after;
    }
    if (run !== undefined || this.#isHolding(record)) return NEVER;
    // The time that operators see will be skipped, or is from a rule that no process has any more.
    const skippedAt = next !== null && next < upcoming ? next + SLACK_MS : NEVER;
    const earlier = plansOf(record).filter((plan) => plan.next < upcoming);
    return Math.min(skippedAt, ...earlier.map((plan) => this.#expiresAt(plan, now)));
  }

  /** The record with this process's plan, or a new record. Call `stored` once it is written. */
  planned(record: ScheduleRecord | undefined, now: number): ScheduleRecord {
    if (record !== undefined) {
      const plans = this.#plansToKeep(record, now);
      const since = this.#since(record, now);
      // The new plan may hide that a time has passed, so the record notes it for the history.
      const isSkipping = this.#policy.missed === "none" && since <= now;
      const noted = (isSkipping && this.#withSkipped(record, since)) || record;
      return this.#withPlan({ ...noted, next: null, plans }, since);
    }
    const [createdAt, after] = [this.#from, this.#from];
    const first = { createdAt, after, next: null, rules: [], runs: 0, failedRuns: 0 };
    return this.#withPlan(first, after);
  }

  stored({ after, pausedAt }: ScheduleRecord): void {
    this.#plannedAfter = after;
    this.#plannedPause = pausedAt;
  }

  /** Whether a pause holds back times that must all run later. */
  #isHolding({ pausedAt }: ScheduleRecord): boolean {
    return pausedAt !== undefined && this.#policy.missed === "all";
  }

  /**
   * Whether this process has yet to store its plan for the current pause. It does so only once,
   * because processes with more than `PLANS_MAX` rules would displace each other's plans forever.
   */
  #lacksPlanForPause(record: ScheduleRecord): boolean {
    if (!this.#isHolding(record) || this.#plannedPause === record.pausedAt) return false;
    const plans = plansOf(record);
    const own = plans.findLastIndex(
      (plan) => plan.stepsMs !== undefined && this.#continues(record, plan),
    );
    const isRollback = this.#plannedAfter === undefined && own < plans.length - 1;
    if (own < 0 || isRollback) return true;
    this.#plannedPause = record.pausedAt;
    return false;
  }

  #plansToKeep(record: ScheduleRecord, now: number): Plan[] {
    const plans = plansOf(record);
    // If a new process continues a plan, the rules that were deployed after it are rolled back.
    const isNew = this.#plannedAfter === undefined;
    const own = isNew ? plans.findLastIndex((plan) => this.#continues(record, plan)) : -1;
    return plans.filter((plan, at) =>
      plan.next > now || (this.#isHolding(record) && plan.stepsMs !== undefined)
        ? own < 0 || at <= own
        : this.#expiresAt(plan, now) > now,
    );
  }

  /** After an outage, a process that has the planned time may start a moment after this one. */
  #expiresAt({ next }: Plan, now: number): number {
    const isOwnTime = next <= now && this.#timetable.next(next - 1) === next;
    return isOwnTime ? NEVER : Math.max(next, this.#from) + SLACK_MS;
  }

  #withPlan(record: ScheduleRecord, since: number): ScheduleRecord {
    const next = this.#timetable.next(since);
    const plans = plansOf(record).filter((plan) => plan.next !== next || plan.since !== since);
    if (next !== null) {
      const later = this.#isHolding(record) ? laterTimes(this.#timetable, next) : {};
      plans.push({ since, next, ...later });
    }
    const isImplied = plans.every(
      (plan) => plan.next === next && plan.since === record.after && plan.stepsMs === undefined,
    );
    return { ...record, next, plans: isImplied ? undefined : plans.slice(-PLANS_MAX) };
  }

  /** Notes that the times up to `end` are left out. Undefined if there are none. */
  #withSkipped(record: ScheduleRecord, end: number): ScheduleRecord | undefined {
    const noted = notedStretch(record);
    const planned = record.next !== null && record.next > record.after ? record.next : NEVER;
    const owed = answerOr(planned, () => this.#firstOwed(record));
    const from = Math.min(noted?.from ?? NEVER, owed);
    if (from > end) return undefined;
    const skipped = { from, to: answerOr(end, () => this.#timetable.latest(from, end)) };
    return { ...record, skipped, skips: (record.skips ?? 0) + Number(noted === undefined) };
  }

  /** The first time that would run if none were left out. May be Infinity. */
  #firstOwed(record: ScheduleRecord): number {
    const own = this.#timetable.next(this.#owedSince(record)) ?? NEVER;
    // A changed rule may share a time with the rule that has planned it.
    const plans = plansOf(record);
    const earlier = plans.filter(({ next }) => next < own);
    const shared = earlier.map((plan) => firstSharedTime(this.#timetable, plan, plans, this.#from));
    return Math.min(own, ...shared);
  }

  /** The times of this rule after the result are due. */
  #since(record: ScheduleRecord, now: number): number {
    const { missed, ttlMs } = this.#policy;
    if (missed !== "none") return this.#owedSince(record);
    // What "none" skips doesn't move `after`, as another process may be about to run it.
    const tooLate = now - ttlMs - SLACK_MS - this.queuedMs;
    return Math.max(record.after, this.#from, this.#resumed?.at ?? tooLate, tooLate);
  }

  #owedSince(record: ScheduleRecord): number {
    const from = Math.max(record.after, this.#from);
    const earlier = plansOf(record).filter(
      (plan) => plan.since < from && this.#continues(record, plan),
    );
    return Math.min(from, ...earlier.map(({ since }) => since));
  }

  /** Whether this rule gives the times that the plan has, and so counts as the plan's rule. */
  #continues(record: ScheduleRecord, plan: Plan): boolean {
    const hasSameNext = this.#timetable.next(plan.since) === plan.next;
    return hasSameNext && (this.#hasUnknownTimes(record) || hasSameSteps(this.#timetable, plan));
  }

  /**
   * Whether a pause has lasted beyond the last time that one of the plans knows. Rules are then
   * compared only by their first time, as outside a pause, or the unknown times would be lost. This
   * ends with the first run, which moves the plans on to times that any rule may have by chance.
   */
  #hasUnknownTimes({ pausedAt, resumedAt, plans = [] }: ScheduleRecord): boolean {
    if (pausedAt === undefined && resumedAt === undefined) return false;
    return plans.some(({ until = NEVER }) => until < this.#from);
  }
}

/** A rule may throw for the past. That must not stop a schedule if only its history has asked. */
function answerOr(fallback: number, ask: () => number): number {
  try {
    return ask();
  } catch {
    return fallback;
  }
}

/** The plans whose time hasn't begun. Most records, and all of version 0.4, have only `next`. */
function plansOf({ after, next, plans = [] }: ScheduleRecord): Plan[] {
  // A process of version 0.4 leaves the list as it is when it begins a run.
  const current = plans.filter((plan) => plan.since >= after);
  if (next === null || next <= after || current.some((plan) => plan.next === next)) return current;
  return [...current, { since: after, next }];
}
