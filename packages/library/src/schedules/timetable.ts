/** The due times of a schedule, in ms since 1970. */

import { ConfigError } from "@holdfast/raft";
import { crc32 } from "@holdfast/replica";
import { TTL_MAX_MS } from "../keyspace/call-options.ts";
import { bytesOf } from "../keyspace/keys.ts";
import { checkNames, isRecord, shown } from "../known-options.ts";
import { type CalendarDate, dateOf } from "./dates.ts";

/**
 * When a schedule is due: at each multiple of `everyMs` since 1970, or at the times of an object
 * such as a `Cron` of croner. `nextRun` returns the first time after the given one, or null.
 */
export type ScheduleTimes =
  | {
      readonly everyMs: number;
      /** Shifts the times by a part of `everyMs` that depends only on the name. Default false. */
      readonly spread?: boolean | undefined;
    }
  | { nextRun(after: CalendarDate): CalendarDate | null | undefined };

type NextRun = (after: CalendarDate) => CalendarDate | null | undefined;

/** An hour that the clocks repeat makes some rules return a time that has passed. */
const PROBE_MS = 60_000;
const PROBES_MAX = 180;
const FORMS = 'like { everyMs: 60_000 } or new Cron("0 3 * * *") from the package croner';

export class Timetable {
  /** Whether the times are known to be evenly spaced. Nothing is known of a rule with `nextRun`. */
  readonly isEven: boolean;
  readonly #rule: (after: number) => number | null;
  /** There is no due time between the two. Rules with a time zone are slow. */
  #known: { readonly after: number; readonly next: number | null } | undefined;

  /** Throws `ConfigError`. */
  constructor(name: string, times: ScheduleTimes) {
    this.#rule = ruleOf(name, times);
    this.isEven = !hasNextRun(times);
  }

  /** The first due time after the given one. Throws what the rule throws, or `ConfigError`. */
  next(after: number): number | null {
    const known = this.#known;
    if (known !== undefined && known.after <= after && (known.next ?? after + 1) > after) {
      return known.next;
    }
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const next = this.#rule(after + probe * PROBE_MS);
      if (next !== null && next <= after) continue;
      this.#known = { after, next };
      return next;
    }
    throw new ConfigError("nextRun", "must return a time after the one that it is given, or null");
  }

  /** The last due time up to `now`, given an earlier one. */
  latest(due: number, now: number): number {
    const second = this.next(due) ?? Number.POSITIVE_INFINITY;
    if (second > now) return due;
    // Most rules have even intervals, so the answer is within one of them.
    const guess = this.next(Math.max(due, now - (second - due)));
    return this.#bisect(guess !== null && guess <= now ? guess : second, now);
  }

  /** There may be millions of times between the two. */
  #bisect(due: number, now: number): number {
    let latest = due;
    // No due time is in (end, now].
    for (let end = now, from = due; latest < end; from = Math.floor((latest + end) / 2)) {
      const next = this.next(from);
      if (next !== null && next <= now) latest = next;
      else end = from;
    }
    return latest;
  }
}

/** The same times, with `nextRun` wrapped by `bind`. The times may still be invalid. */
export function bindTimes(
  times: ScheduleTimes,
  bind: (nextRun: NextRun) => NextRun,
): ScheduleTimes {
  return hasNextRun(times) ? { nextRun: bind((after) => times.nextRun(after)) } : times;
}

function hasNextRun(times: ScheduleTimes): times is { nextRun: NextRun } {
  return typeof Object(times).nextRun === "function";
}

function ruleOf(name: string, times: ScheduleTimes): (after: number) => number | null {
  if (hasNextRun(times)) return (after) => timeOf(times.nextRun(dateOf(after)));
  if (!isRecord(times) || !("everyMs" in times)) {
    const given = isRecord(times) ? `{ ${Object.keys(times).join(", ")} }` : shown(times);
    throw new ConfigError("times", `must be ${FORMS}, got ${given}`);
  }
  checkNames(times, ["everyMs", "spread"]);
  const { everyMs, spread = false } = times;
  if (!Number.isInteger(everyMs) || everyMs < 1 || everyMs > TTL_MAX_MS) {
    const rule = `must be a whole number from 1 to ${TTL_MAX_MS} (10 years)`;
    throw new ConfigError("everyMs", `${rule}, got ${shown(everyMs)}`);
  }
  if (typeof spread !== "boolean") {
    throw new ConfigError("spread", `must be true or false, got ${shown(spread)}`);
  }
  const shiftMs = spread ? Math.floor(fractionOf(name) * everyMs) : 0;
  return (after) => (Math.floor((after - shiftMs) / everyMs) + 1) * everyMs + shiftMs;
}

/** From 0 to 1. It must never change, or processes of two releases would disagree on the times. */
function fractionOf(name: string): number {
  return (Math.imul(crc32(bytesOf(name)), 0x9e3779b1) >>> 0) / 2 ** 32;
}

function timeOf(given: CalendarDate | null | undefined): number | null {
  if (given === null || given === undefined) return null;
  // Also a date from another realm.
  const time = typeof given.getTime === "function" ? given.getTime() : Number.NaN;
  if (Number.isFinite(time)) return time;
  throw new ConfigError("nextRun", `must return a valid Date or null, got ${shown(given)}`);
}
