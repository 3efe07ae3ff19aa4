/**
 * Gives keys a TTL in ms that counts from their own entry (log-time-6). The leases of etcd can't do
 * that: they have whole seconds, at least two, and count from their grant.
 *
 * The store rounds each deadline up, and keeps one ordinary lease for all keys with that deadline.
 * So snapshots, watches and etcd's API see nothing new, and a million keys need few leases.
 */

import { mapPuts } from "../map-puts.ts";
import type { TxnRequest } from "../request.ts";
import { type Leases, TTL_MAX_S } from "./leases.ts";

/** A writer counts from the acknowledgment, which comes a little later than the entry. */
const GRACE_MS = 100;
/** A deadline is rounded up by at most this share of the TTL, within the two bounds below. */
const STEP_SHARE = 0.01;
const STEP_MS_MIN = 128;
const STEP_MS_MAX = 2 ** 21;
/** Ids count down from this arbitrary one. They are negative, unlike the ids of locks. */
const FIRST_ID = -0x5474_0000_0000_0000n;
/** What a writer passes as the lease of a key with a TTL. No lease of the store has this id. */
export const TTL_LEASE: bigint = FIRST_ID;

/** Returns the transaction with each negative lease replaced by one for the next of `ttlsMs`. */
export function withTtlLeases<T extends TxnRequest>(
  txn: T,
  ttlsMs: readonly number[],
  leases: Leases,
  timeMs: number,
): T {
  let next = 0;
  return mapPuts(txn, (put) => {
    if ((put.lease ?? 0n) >= 0n) return put;
    const ttlMs = ttlsMs[next++] ?? ttlsMs.at(-1);
    if (ttlMs === undefined || ttlMs > TTL_MAX_S * 1000) return put;
    return { ...put, lease: leaseFor(ttlMs, leases, timeMs) };
  });
}

function leaseFor(ttlMs: number, leases: Leases, timeMs: number): bigint {
  let stepMs = STEP_MS_MIN;
  while (stepMs < STEP_MS_MAX && 2 * stepMs <= ttlMs * STEP_SHARE) stepMs *= 2;
  const deadlineMs = Math.ceil((timeMs + ttlMs + GRACE_MS) / stepMs) * stepMs;
  // A client of etcd may have taken the id, or renewed the lease. The next id serves then.
  for (let id = FIRST_ID - BigInt(deadlineMs); ; id--) {
    if (!leases.has(id)) {
      leases.restore({ id, ttlS: Math.ceil((deadlineMs - timeMs) / 1000), deadlineMs });
    }
    if (leases.find(id)?.deadlineMs === deadlineMs) return id;
  }
}
