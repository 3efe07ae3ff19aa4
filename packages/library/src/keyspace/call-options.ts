/** The options that calls of `kv` and of maps have in common. All checks throw `ConfigError`. */

import { ConfigError } from "@holdfast/raft";
import { checkDuration, checkNames, checkSignal, shown } from "../known-options.ts";
import type { CallOptions } from "../waiting/deadline.ts";

/** Longest TTL of a key. */
export const TTL_MAX_MS: number = 3653 * 86_400_000;

/** `others` are the options that the call has besides `timeoutMs` and `signal`. */
export function checkCallOptions(options: CallOptions, ...others: string[]): void {
  checkNames(options, [...others, "timeoutMs", "signal"]);
  checkDuration("timeoutMs", options.timeoutMs);
  checkSignal(options.signal);
}

export function checkTtl(ttlMs: number): void {
  if (typeof ttlMs === "number" && ttlMs > 0 && ttlMs <= TTL_MAX_MS) return;
  const rule = `must be a number above 0, at most ${TTL_MAX_MS} (10 years)`;
  throw new ConfigError("ttlMs", `${rule}, got ${shown(ttlMs)}`);
}
