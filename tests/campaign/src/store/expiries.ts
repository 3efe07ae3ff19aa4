/** Leases never end too early in the time of clients, whatever the clocks of the nodes show. */

import type { Plan } from "@holdfast/sim";
import { CheckFailed } from "@holdfast/sim";
import type { Expiry } from "./replay.ts";

/** A client knows that its lease was granted or kept alive. */
export interface Renewal {
  readonly id: bigint;
  readonly index: number;
  /** When the client sent the request, in ms of the run. */
  readonly sentMs: number;
  readonly ttlMs: number;
}

/** Log times are whole ms. */
const ROUNDING_MS = 2;

/** Throws `CheckFailed`. */
export function checkExpiries(
  plan: Plan,
  expiries: readonly Expiry[],
  renewals: readonly Renewal[],
): void {
  const ended = new Map(expiries.map((expiry) => [expiry.id, expiry]));
  for (const { id, index, sentMs, ttlMs } of renewals) {
    const expiry = ended.get(id);
    if (expiry === undefined || expiry.at.index < index) continue;
    const livedMs = expiry.nowMs - sentMs;
    const leastMs = shortestMs(plan, ttlMs, sentMs, expiry.nowMs);
    if (livedMs >= leastMs) continue;
    const message = `Lease ${id} of ${ttlMs} ms ended ${livedMs} ms after a client kept it alive`;
    throw new CheckFailed("lease: ended too early", message);
  }
}

/**
 * How long `ttlMs` of log time take at least. A clock that jumps ahead moves it by one election
 * timeout at most (log-time-3).
 */
function shortestMs(plan: Plan, ttlMs: number, fromMs: number, toMs: number): number {
  const { clocks, faults, knobs, nodeKnobs } = plan;
  const drifts = [
    ...clocks.map(({ driftPpm }) => driftPpm),
    ...faults.map((fault) => (fault.kind === "clock-drift" ? fault.ppm : 0)),
  ];
  const timeouts = [knobs, ...Object.values(nodeKnobs)].map(
    ({ electionTimeoutMs = 1000 }) => electionTimeoutMs,
  );
  const jumps = faults.map((fault) => {
    const isMeanwhile = fault.at >= fromMs && fault.at <= toMs;
    return fault.kind === "clock-jump" && isMeanwhile ? fault.aheadMs : 0;
  });
  const skippedMs = jumps.reduce((sum, ms) => sum + Math.min(ms, Math.max(...timeouts)), 0);
  const rate = 1 + Math.max(0, ...drifts) / 1e6;
  return (ttlMs - skippedMs) / rate - ROUNDING_MS;
}
