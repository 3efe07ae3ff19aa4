/** The arguments of calls that give a lease. All checks throw `ConfigError`. */

import { ConfigError } from "@holdfast/raft";
import { TTL_MAX_MS } from "../keyspace/call-options.ts";
import { checkDuration, checkNames, checkSignal, shown } from "../known-options.ts";
import type { LeaseOptions } from "./lease.ts";

/** Options of `lock` and `semaphore`. */
export interface LockOptions extends LeaseOptions {
  /**
   * How long to wait for other holders, in ms. Then the call rejects with `NotDone`, reason `busy`.
   * It has no effect once the name is held. 0: doesn't queue. Default: no limit; a call that is in
   * the queue also waits through an outage.
   */
  readonly waitMs?: number | undefined;
}

/** Options of `once`. */
export interface OnceOptions extends LockOptions {
  /**
   * The task counts as done for at least this long, in ms: 1000 to 10 years, or `Infinity`. After
   * that it runs again. Default `Infinity`, so pass a time if there is a name for each order. A
   * task that is already done keeps its expiry, unless a call with `Infinity` removes that.
   */
  readonly rememberMs?: number | undefined;
}

/** Options of `lead` with a task. */
export interface LeadOptions extends LeaseOptions {
  /**
   * An error of the task ends only its term: it is logged, and the process queues again after one
   * to two times this many ms, from 0 to an hour. The pause doubles with each failure in a row, up
   * to a minute. Default 1000.
   */
  readonly retryMs?: number | undefined;
}

const DAY_MS = 86_400_000;

export const REMEMBER_MS: number = Number.POSITIVE_INFINITY;

/** `others` are the options that the call has besides `ttlMs` and `signal`. */
export function checkOptions(
  options: OnceOptions & LeadOptions,
  ...others: (keyof OnceOptions | keyof LeadOptions)[]
): void {
  checkNames(options, ["ttlMs", "signal", ...others]);
  checkSignal(options.signal);
  checkDuration("waitMs", options.waitMs);
  checkRange("ttlMs", options.ttlMs, 5000, DAY_MS, "a day");
  checkRange("retryMs", options.retryMs, 0, DAY_MS / 24, "an hour");
  if (options.rememberMs === Number.POSITIVE_INFINITY) return;
  checkRange("rememberMs", options.rememberMs, 1000, TTL_MAX_MS, "10 years, or Infinity");
}

export function checkName(name: string): void {
  if (typeof name !== "string" || name === "" || name.endsWith("/")) {
    throw new ConfigError("name", `must be text that doesn't end with a slash, got ${shown(name)}`);
  }
  // It has no encoding, so different names would get the same key.
  if (/\p{Surrogate}/u.test(name)) {
    throw new ConfigError("name", `must not have half of a surrogate pair, got ${shown(name)}`);
  }
}

export function checkTask(task: unknown): void {
  if (typeof task === "function") return;
  throw new ConfigError("task", `must be a function, got ${shown(task)}`);
}

export function checkPermits(permits: number): void {
  if (Number.isSafeInteger(permits) && permits >= 1) return;
  throw new ConfigError("permits", `must be a whole number, 1 or more, got ${shown(permits)}`);
}

export function checkRange(
  field: string,
  ms: unknown,
  min: number,
  max: number,
  maxText: string,
): void {
  if (ms === undefined || (typeof ms === "number" && ms >= min && ms <= max)) return;
  const kind = typeof ms === "number" ? "" : "a number ";
  const rule = `must be ${kind}from ${min} to ${max} (${maxText})`;
  throw new ConfigError(field, `${rule}, got ${shown(ms)}`);
}
