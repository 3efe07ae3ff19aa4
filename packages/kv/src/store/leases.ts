/**
 * Leases: keys that are deleted together, unless the lease is kept alive. They end by the time of
 * the log, so a new leader changes nothing, and they end at the same place in the log everywhere.
 */

import { NumberSet } from "./number-set.ts";

/** In s. Shorter leases would end whenever a new leader is elected. */
const TTL_MIN_S = 2;
/** With more leases, finding the next deadline after each revoke would take too long. */
const RECOUNT_MAX = 64;
/** Leases that one command renews. It takes a few ms. */
export const RENEWED_MAX = 16_384;
export const TTL_MAX_S = 9_000_000_000;

/** How long a lease lives. */
export interface LeaseTerm {
  readonly id: bigint;
  readonly ttlS: number;
  /** In ms of log time. */
  readonly deadlineMs: number;
}

interface Lease extends LeaseTerm {
  deadlineMs: number;
  /**
   * The numbers of the keys that are attached, and of some that have another lease now, or none:
   * the newest version of a key decides.
   */
  readonly keys: NumberSet;
}

export class Leases {
  readonly #leases = new Map<bigint, Lease>();
  /** No lease ends before this log time, in ms. */
  deadlineMs: number = Number.POSITIVE_INFINITY;

  get size(): number {
    return this.#leases.size;
  }

  has(id: bigint): boolean {
    return this.#leases.has(id);
  }

  /** Returns the time to live in s, which may be longer than requested. */
  grant(id: bigint, ttlS: number, timeMs: number): number {
    const lease = { id, ttlS: Math.max(ttlS, TTL_MIN_S), deadlineMs: 0, keys: new NumberSet() };
    this.#leases.set(id, lease);
    this.#renew(lease, timeMs);
    return lease.ttlS;
  }

  /** Returns the time to live in s; 0 if there is no such lease. */
  keepAlive(id: bigint, timeMs: number): number {
    const lease = this.#leases.get(id);
    if (lease === undefined) return 0;
    this.#renew(lease, timeMs);
    return lease.ttlS;
  }

  find(id: bigint): LeaseTerm | undefined {
    return this.#leases.get(id);
  }

  ids(): Iterable<bigint> {
    return this.#leases.keys();
  }

  terms(): readonly LeaseTerm[] {
    return [...this.#leases.values()].map(({ id, ttlS, deadlineMs }) => ({ id, ttlS, deadlineMs }));
  }

  restore(term: LeaseTerm): void {
    this.#leases.set(term.id, { ...term, keys: new NumberSet() });
    this.deadlineMs = Math.min(this.deadlineMs, term.deadlineMs);
  }

  attach(id: bigint, keyNumber: number): void {
    this.#leases.get(id)?.keys.add(keyNumber);
  }

  detach(id: bigint, keyNumber: number): void {
    this.#leases.get(id)?.keys.delete(keyNumber);
  }

  /** The numbers of the keys that are attached, and of some that were. */
  keysOf(id: bigint): Iterable<number> {
    return this.#leases.get(id)?.keys ?? [];
  }

  remove(id: bigint): void {
    this.#leases.delete(id);
    // The leader keeps ticking until the deadline, so an idle cluster needs the exact one.
    if (this.#leases.size > RECOUNT_MAX) return;
    this.deadlineMs = Number.POSITIVE_INFINITY;
    for (const { deadlineMs } of this.#leases.values()) {
      this.deadlineMs = Math.min(this.deadlineMs, deadlineMs);
    }
  }

  /** The leases whose time is over, first those that ended first. They must be removed. */
  ended(timeMs: number): readonly bigint[] {
    if (timeMs < this.deadlineMs) return [];
    const ended: Lease[] = [];
    this.deadlineMs = Number.POSITIVE_INFINITY;
    for (const lease of this.#leases.values()) {
      if (lease.deadlineMs <= timeMs) ended.push(lease);
      else this.deadlineMs = Math.min(this.deadlineMs, lease.deadlineMs);
    }
    return ended.sort(compareLeases).map(({ id }) => id);
  }

  #renew(lease: Lease, timeMs: number): void {
    lease.deadlineMs = timeMs + lease.ttlS * 1000;
    this.deadlineMs = Math.min(this.deadlineMs, lease.deadlineMs);
  }
}

function compareLeases(a: Lease, b: Lease): number {
  return a.deadlineMs - b.deadlineMs || (a.id < b.id ? -1 : 1);
}
