/** The options of `schedule`, and what its task gets. */

import { ConfigError } from "@holdfast/raft";
import { checkNames, shown } from "../known-options.ts";
import type { Lease, LeaseOptions } from "../locks/lease.ts";
import { TTL_MS } from "../locks/lease.ts";
import { checkOptions, checkRange } from "../locks/lease-options.ts";
import type { CalendarDate } from "./dates.ts";

/** Options of `schedule`. Its `signal` ends the schedule in this process. */
export interface ScheduleOptions extends LeaseOptions {
  /** Which of the times that were missed, as in an outage, still run. Default `"latest"`. */
  readonly missed?: "latest" | "all" | "none" | undefined;
  /** How often the task may throw for one due time before the run has failed. Default 5. */
  readonly attempts?: number | undefined;
  /** The shortest pause between attempts, in ms. Pauses double, up to an hour. Default 1000. */
  readonly retryMs?: number | undefined;
  /**
   * The time limit of each attempt, in ms. Then its signal fires, and it has failed unless the task
   * returns within 5 s. A task that takes longer loses the name. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
}

/** One attempt of a scheduled task. It holds the name of its schedule, as a lock does. */
export interface ScheduledRun extends Lease {
  /** The time that this run is for. For one that an operator has started, when it began. */
  readonly dueAt: CalendarDate;
  /** From 1. Interrupted attempts count too, so it may exceed the option `attempts`. */
  readonly attempt: number;
  /** Whether a throw from this attempt makes the run fail. Holdfast always sets it. */
  readonly isLastAttempt?: boolean | undefined;
}

export type Policy = {
  readonly [K in Exclude<keyof ScheduleOptions, "signal">]: NonNullable<ScheduleOptions[K]>;
};

export const RETRY_MS_MAX = 3_600_000;
const MISSED: readonly unknown[] = ["latest", "all", "none"];

/** Throws `ConfigError`. */
export function policyOf(options: ScheduleOptions): Policy {
  if (Object.hasOwn(Object(options), "spread")) {
    throw new ConfigError("spread", "belongs to the times, like { everyMs: 60_000, spread: true }");
  }
  checkNames(options, ["missed", "attempts", "retryMs", "timeoutMs", "ttlMs", "signal"]);
  const { missed = "latest", attempts = 5, retryMs = 1000, ...rest } = options;
  const { timeoutMs = Number.POSITIVE_INFINITY, ...ofLease } = rest;
  checkOptions(ofLease);
  checkRange("retryMs", retryMs, 0, RETRY_MS_MAX, "an hour");
  if (!MISSED.includes(missed)) {
    throw new ConfigError("missed", `must be "latest", "all" or "none", got ${shown(missed)}`);
  }
  if (!Number.isSafeInteger(attempts) || attempts < 1) {
    throw new ConfigError("attempts", `must be a whole number, 1 or more, got ${shown(attempts)}`);
  }
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0)) {
    throw new ConfigError("timeoutMs", `must be a number above 0, got ${shown(timeoutMs)}`);
  }
  return { missed, attempts, retryMs, timeoutMs, ttlMs: ofLease.ttlMs ?? TTL_MS };
}
