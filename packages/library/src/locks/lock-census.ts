/**
 * The locks in a member's copy of the store, and for how long each holder and waiter has been
 * there. The store keeps no times, so an age counts from the first scan that has found the key.
 * Scanning costs a lock nothing, and also finds the locks of clients, whatever their release.
 */

import type { KeyValue, Store } from "@holdfast/kv";
import { isOfRecipe, MARK_LEASE_MIN, OWNER } from "@holdfast/kv";
import { isPlainLease, isTermLease, queueIdOf, queueOf } from "../keyspace/keys.ts";
import { Meter, type Steps, sortInSteps } from "../waiting/steps.ts";
import { type HeldName, heldName, type NameClaim } from "./held-names.ts";

/** `since` is when it was first seen in its present role, as a holder or as a waiter. */
interface SeenClaim extends NameClaim {
  readonly since: number;
}

export interface SeenName extends HeldName {
  readonly holders: readonly SeenClaim[];
  readonly waiters: readonly SeenClaim[];
  /** The waiters that want a lock. Candidates for a lead or in an election wait by design. */
  readonly calls: number;
  /** When such calls have waited behind the present holders. `to` is Infinity while one does. */
  readonly wait: { readonly from: number; readonly to: number } | undefined;
}

/** The result of one scan. */
class Scan {
  /** By `queueIdOf`. */
  readonly byQueue: Map<string, SeenName> = new Map();
  /** By the id of the lease, in hexadecimal digits. */
  readonly holders: Map<string, { readonly name: string; readonly holder: string }> = new Map();
  /** In the order of their names, without the leases of `kv.lease`. */
  names: readonly SeenName[] = [];
  /** The holders of locks and semaphores, without leaders. */
  heldLocks = 0;
}

/** Calls with a time limit give up and try again, so a short gap doesn't end their wait. */
const WAIT_GAP_MS = 15_000;
/** A lease can have millions of data keys, so the scan looks only at its first ones. */
const KEYS_PER_LEASE_MAX = 1000;
/**
 * The store's own count of locks misses those with a huge name or value. They are rare, so while
 * that count is 0, the scan looks at no more leases than this.
 */
const IDLE_LEASES_MAX = 1000;
/** Our locks have a host and a process id, and etcd's have nothing. Its elections have a value. */
const LOCK_VALUE = /^(\S+ \d+)?$/;

export class LockCensus {
  /** The last scan that is complete. */
  last: Scan = new Scan();
  readonly #store: Store;
  readonly #now: () => number;
  #steps: Steps<Scan> | undefined;
  #revision = 0;

  constructor(store: Store, now: () => number) {
    this.#store = store;
    this.#now = now;
  }

  /** Scans for about this long. Returns false if the next call has to continue that scan. */
  advance(budgetMs: number): boolean {
    if (this.#steps === undefined) {
      if (this.#revision === this.#store.revision) return true;
      this.#revision = this.#store.revision;
      this.#steps = this.#scan();
    }
    const endsAt = this.#now() + budgetMs;
    let step = this.#steps.next();
    while (!step.done && this.#now() < endsAt) step = this.#steps.next();
    if (!step.done) return false;
    this.last = step.value;
    this.#steps = undefined;
    return true;
  }

  *#scan(): Steps<Scan> {
    const [scan, meter] = [new Scan(), new Meter()];
    const names: SeenName[] = [];
    for (const [id, kvs] of yield* this.#queues()) {
      const name = (kvs[0] && queueOf(kvs[0])) ?? "";
      const queue = yield* sortInSteps(kvs, (a, b) => a.createRevision - b.createRevision, meter);
      const seen = withAges(heldName(name, queue), this.last.byQueue.get(id), this.#now());
      for (const { lease, holder } of seen.holders) scan.holders.set(lease, { name, holder });
      yield;
      if (isPlainLease(name)) continue;
      names.push(seen);
      scan.byQueue.set(id, seen);
      scan.heldLocks += seen.holders.filter(isOfLock).length;
    }
    scan.names = yield* sortInSteps(names, (a, b) => (a.name < b.name ? -1 : 1), meter);
    return scan;
  }

  *#queues(): Steps<ReadonlyMap<string, KeyValue[]>> {
    const store = this.#store;
    const queues = new Map<string, KeyValue[]>();
    if (store.sizes.lockBytes === 0 && store.leases.leaseCount > IDLE_LEASES_MAX) return queues;
    // New leases come last, and a scan that also took those might never end.
    let left = store.leases.leaseCount;
    for (const lease of store.leases.eachLeaseId()) {
      if (left-- === 0) break;
      for (const kv of queueKeysOn(store, lease)) {
        const id = queueIdOf(kv);
        const queue = queues.get(id) ?? [];
        queue.push(kv);
        queues.set(id, queue);
      }
      yield;
    }
    return queues;
  }
}

function queueKeysOn(store: Store, lease: bigint): readonly KeyValue[] {
  if (lease < 0n || lease >= MARK_LEASE_MIN) return [];
  return store.leases.keysOnLease(lease, KEYS_PER_LEASE_MAX).flatMap((key) => {
    if (!isOfRecipe({ key, lease }) || queueOf({ key, lease }) === undefined) return [];
    // The keys of locks are always in memory, so the answer never waits for the disk.
    const answer = store.reads.range({ key }, OWNER);
    return "kvs" in answer ? answer.kvs : [];
  });
}

function withAges(held: HeldName, before: SeenName | undefined, now: number): SeenName {
  const dated = (claims: readonly NameClaim[], known: readonly SeenClaim[] = []): SeenClaim[] => {
    const byToken = new Map(known.map((one) => [one.token, one.since]));
    return claims.map(({ holder, token, lease }) => ({
      holder,
      token,
      lease,
      since: byToken.get(token) ?? now,
    }));
  };
  const holders = dated(held.holders, before?.holders);
  const waiters = dated(held.waiters, before?.waiters);
  const calls = waiters.filter(isOfLock).length;
  const isSameHolder = holders.at(-1)?.token === before?.holders.at(-1)?.token;
  const earlier = isSameHolder ? recentWait(before, now) : undefined;
  const wait =
    calls > 0
      ? { from: earlier?.from ?? now, to: Number.POSITIVE_INFINITY }
      : earlier && { from: earlier.from, to: Math.min(earlier.to, now) };
  return { ...held, holders, waiters, calls, wait };
}

/** For how long calls have waited behind the present holders of the name, in ms. */
export function waitedMs(name: SeenName, now: number): number {
  const wait = recentWait(name, now);
  return wait === undefined ? 0 : Math.min(wait.to, now) - wait.from;
}

function recentWait(name: SeenName | undefined, now: number): SeenName["wait"] {
  return name?.wait && now < name.wait.to + WAIT_GAP_MS ? name.wait : undefined;
}

function isOfLock({ holder, lease }: NameClaim): boolean {
  return LOCK_VALUE.test(holder) && !isTermLease(BigInt(`0x${lease}`));
}
