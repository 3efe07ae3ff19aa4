/**
 * The ids of a handle's leases are consecutive from a random one on. So a renewal names thousands
 * in a few bytes (locks-9), and the next process finds them by the first one (locks-14).
 */

import type { Store } from "@holdfast/kv";
import { OWNER } from "@holdfast/kv";
import { isTermLease, leaseIdFor, queueOf } from "../keyspace/keys.ts";
import { holderIn } from "../keyspace/queue.ts";

/** What tells the leases of a handle from all others. */
export interface LeaseOwner {
  readonly holder: string;
  readonly firstLeaseId: bigint;
  /** How long the handle has been dead. Leases with a longer TTL are left alone (locks-18). */
  readonly goneMs?: number;
}

/** Later ones aren't found. Another handle's id is among them once in 2^27, for either kind. */
const FOUND_MAX = { terms: 2n ** 21n, others: 2n ** 36n };

export class LeaseIds {
  readonly #first: bigint;
  /** Counted apart, as the ids of terms have fewer random bits. */
  readonly #counts = { terms: 0n, others: 0n };

  constructor(first: bigint) {
    this.#first = first;
  }

  next(isTerm: boolean): bigint {
    return leaseIdFor(this.#first + this.#counts[isTerm ? "terms" : "others"]++, isTerm);
  }
}

/** Whether this id is among those of the handle with this first one. */
function isLeaseOf(id: bigint, firstLeaseId: bigint): boolean {
  const isTerm = isTermLease(id);
  const nth = id - leaseIdFor(firstLeaseId, isTerm);
  return nth >= 0n && nth < FOUND_MAX[isTerm ? "terms" : "others"];
}

/** The leases with which these owners hold names, or wait for them. */
export function leasesOf(store: Store, owners: readonly LeaseOwner[]): readonly bigint[] {
  const isOwned = (id: bigint, { holder, firstLeaseId, goneMs }: LeaseOwner): boolean => {
    const isInRange = isLeaseOf(id, firstLeaseId);
    if (isInRange && goneMs !== undefined && goneMs < ttlMsOf(store, id)) return false;
    return isInRange && holderOf(store, id) === holder;
  };
  return store.leases.leaseIds().filter((id) => owners.some((owner) => isOwned(id, owner)));
}

function ttlMsOf(store: Store, lease: bigint): number {
  return 1000 * (store.leases.lease(lease)?.grantedTtl ?? 0);
}

function holderOf(store: Store, lease: bigint): string | undefined {
  const key = store.leases.lease(lease)?.keys.find((key) => queueOf({ key, lease }) !== undefined);
  const response = key && store.reads.range({ key }, OWNER);
  const kv = response && "kvs" in response ? response.kvs[0] : undefined;
  return kv && holderIn(kv);
}
