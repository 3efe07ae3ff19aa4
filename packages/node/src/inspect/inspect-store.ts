/** What the live page shows of the store besides its keys. */

import {
  type HeldName,
  heldNamesOf,
  MARK_LEASE_MIN,
  mapsOf,
  type NameClaim,
  OWNER,
} from "@holdfast/cluster/internal";
import type { MemberStore, OpenWatch } from "@holdfast/member/internal";
import type { LeasedKey, LeasePage, LockPage, StorePage, WatcherPage } from "./store-page.ts";

type Store = MemberStore["local"];

/** Of each list. */
const ROWS_MAX = 100;
/** Keys of a lease, holders and waiters of a name. */
const KEYS_MAX = 10;
/** A client of etcd may have any value in its key. */
const HOLDER_LENGTH_MAX = 100;

/** `watchers` has the address of the client of each. */
export async function inspectStore(
  { local: store, turns }: MemberStore,
  watchers: ReadonlyMap<OpenWatch, string>,
  logTimeMs: () => number,
): Promise<StorePage> {
  const leases: LeasePage[] = [];
  const { leaseCount } = store;
  const ids = store.leaseIds().filter((id) => id < MARK_LEASE_MIN);
  for (const id of ids.slice(0, ROWS_MAX)) {
    // A lease can have many keys.
    const lease = await turns.run(() => leasePage(store, id, logTimeMs()));
    if (lease !== undefined) leases.push(lease);
  }
  const { found: locks, isWhole: hasAllLocks } = await heldNamesOf(store, turns);
  const { found: maps, isWhole: hasAllMaps } = await mapsOf(store, turns);
  return {
    revision: store.revision,
    compactedRevision: store.compactedRevision,
    historyBytes: store.historyBytes,
    leaseCount,
    jobLeaseCount: leaseCount - ids.length,
    leases,
    watcherCount: watchers.size,
    watchers: [...watchers].slice(0, ROWS_MAX).map(([watch, client]) => watcherPage(watch, client)),
    locks: {
      first: locks.slice(0, ROWS_MAX).map(lockPage),
      count: locks.length,
      isWhole: hasAllLocks,
    },
    maps: { first: maps.slice(0, ROWS_MAX), count: maps.length, isWhole: hasAllMaps },
  };
}

function lockPage(held: HeldName): LockPage {
  const { holders, waiters } = held;
  const first = (claims: readonly NameClaim[]): readonly NameClaim[] =>
    claims
      .slice(0, KEYS_MAX)
      .map((claim) => ({ ...claim, holder: claim.holder.slice(0, HOLDER_LENGTH_MAX) }));
  const queued = holders.length + waiters.length;
  return { ...held, holders: first(holders), waiters: first(waiters), queued };
}

/** Undefined if the lease has ended. */
function leasePage(store: Store, id: bigint, timeMs: number): LeasePage | undefined {
  const lease = store.lease(id);
  if (lease === undefined) return undefined;
  return {
    id: hexOf(id),
    ttlSeconds: lease.grantedTtl,
    leftMs: Math.max(0, Math.round(lease.deadlineMs - timeMs)),
    keyCount: lease.keys.length,
    keys: lease.keys.slice(0, KEYS_MAX).flatMap((key) => leasedKey(store, key)),
  };
}

function leasedKey(store: Store, key: Uint8Array): readonly LeasedKey[] {
  const found = store.range({ key, keysOnly: true }, OWNER);
  if ("error" in found) return [];
  return found.kvs.map(({ createRevision }) => ({ key: toBase64(key), createRevision }));
}

function watcherPage({ request, events, behind }: OpenWatch, client: string): WatcherPage {
  const { key, rangeEnd } = request;
  return {
    key: toBase64(key),
    rangeEnd: rangeEnd ? toBase64(rangeEnd) : "",
    client,
    events,
    behind,
  };
}

/** With 16 characters, like Go's `%016x`. */
function hexOf(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, "0")}` : id.toString(16).padStart(16, "0");
}

function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}
