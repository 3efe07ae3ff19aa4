/** A lease that is not renewed ends after its time to live, under any traffic and elections. */

import { DRIFT } from "../world/world.ts";
import type { Calm, LedMoment } from "./calm.ts";
import type { Judge } from "./judge.ts";
import type { Truth } from "./truth.ts";

/** For the entry that ends it to be written and applied, and for the grain of the ticks. */
const SLACK_MS = 1000;
/** The time since its last entry, which a leader takes with it (log-time-5). */
const ELECTION_MS = 750;
const ROUNDING_MS = 3000;

/** Whether `ms` of log time must have passed since then. */
export function hasPassed(calm: Calm, since: LedMoment, ms: number): boolean {
  const lostMs = (calm.elections - since.elections) * ELECTION_MS;
  return calm.ledMs - since.ledMs > ms / (1 - DRIFT) + SLACK_MS + lostMs;
}

/** The same for a time to live of a key or a mark, which the library rounds up. */
export function hasExpired(calm: Calm, since: LedMoment, ttlMs: number): boolean {
  return hasPassed(calm, since, 1.05 * ttlMs + ROUNDING_MS);
}

export class LeaseTimes {
  readonly #judge: Judge;
  readonly #truth: Truth;
  readonly #calm: Calm;
  /** The last renewal of each lease. */
  #renewals = new Map<bigint, LedMoment & { readonly deadlineMs: number }>();

  constructor(judge: Judge, truth: Truth, calm: Calm) {
    this.#judge = judge;
    this.#truth = truth;
    this.#calm = calm;
  }

  tick(): void {
    const store = this.#truth.front?.store;
    const { ledMs, elections } = this.#calm;
    const before = this.#renewals;
    this.#renewals = new Map();
    for (const id of store?.leases.leaseIds() ?? []) {
      const { deadlineMs = 0, grantedTtl = 0 } = store?.leases.lease(id) ?? {};
      const known = before.get(id);
      const renewal = known?.deadlineMs === deadlineMs ? known : { deadlineMs, ledMs, elections };
      this.#renewals.set(id, renewal);
      const isLate = hasPassed(this.#calm, renewal, grantedTtl * 1000);
      const detail = (): string =>
        `lease ${id.toString(16)} of ${grantedTtl} s was renewed ${ledMs - renewal.ledMs} ms ago`;
      this.#judge.expect("lease: ends on time", !isLate, undefined, detail);
    }
  }
}
