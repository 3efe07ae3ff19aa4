/**
 * Leases for the marks of jobs. Nothing renews them, so they outlive their process. Marks that end
 * at about the same time share one.
 */

import { MARK_LEASE_MIN, TTL_MAX_S } from "@holdfast/kv";
import { JUMP_MS, SPEED_RATIO } from "../locks/lease-terms.ts";
import type { Platform } from "../platform.ts";

/** A lease that may not be in the store yet. */
export interface TtlLease {
  readonly id: bigint;
  readonly ttlS: number;
  /** The store has confirmed it. Until then, each write that needs it sends the grant along. */
  isGranted: boolean;
}

interface Drawn extends TtlLease {
  /** The clocks before the first grant was sent. */
  readonly steadyMs: number;
  readonly dateMs: number;
}

/** A time to live is rounded up to steps of at most this part of it, from 1 s to about an hour. */
const STEP_RATIO = 1 / 32;
const STEP_MAX_S = 4096;

export class TtlLeases {
  /**
   * Lasts for 285 years. All processes and the records of schedules share it, as leases of their
   * own would add up.
   */
  readonly forever: TtlLease = { id: MARK_LEASE_MIN, ttlS: TTL_MAX_S, isGranted: false };
  readonly #platform: Platform;
  /** The newest lease of each length. */
  readonly #newest = new Map<number, Drawn>();

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** A lease that ends `ttlMs` from now at the earliest, and at most 1 s and 1.5 steps later. */
  lasting(ttlMs: number): TtlLease {
    if (ttlMs === Number.POSITIVE_INFINITY) return this.forever;
    const { clock, date } = this.#platform;
    const partS = Math.max(1, Math.min((ttlMs / 1000) * STEP_RATIO, STEP_MAX_S));
    const stepS = 2 ** Math.floor(Math.log2(partS));
    const neededMs = ttlMs + JUMP_MS;
    // The additional half of a step is the time in which the lease can be used again.
    const ttlS = Math.ceil(neededMs / 1000 / stepS + 0.5) * stepS;
    const newest = this.#newest.get(ttlS);
    if (newest !== undefined) {
      const ageMs = Math.max(clock.now() - newest.steadyMs, date() - newest.dateMs);
      if (ageMs * SPEED_RATIO + neededMs <= ttlS * 1000) return newest;
    }
    const id = MARK_LEASE_MIN | this.#platform.drawLeaseId();
    const lease = { id, ttlS, isGranted: false, steadyMs: clock.now(), dateMs: date() };
    this.#newest.set(ttlS, lease);
    return lease;
  }
}
