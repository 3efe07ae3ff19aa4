/** What the live page shows of the store besides its keys. */

import { MARK_LEASE_MIN, mapsOf, OWNER } from "@holdfast/library";
import type { MemberStore, OpenWatch } from "@holdfast/member";
import type { LeasedKey, LeasePage, StorePage, WatcherPage } from "./store-page.ts";

type Store = MemberStore["local"];

/** Of each list. */
const ROWS_MAX = 100;
/** Keys of a lease. */
const KEYS_MAX = 10;

/** `watchers` has the address of the client of each. */
export async function inspectStore(
  { local: store, turns }: MemberStore,
  watchers: ReadonlyMap<OpenWatch, string>,
  logTimeMs: () => number,
): Promise<Omit<StorePage, "locks" | "schedules" | "machines">> {
  const leases: LeasePage[] = [];
  const { leaseCount } = store.leases;
  const ids = store.leases.leaseIds().filter((id) => id < MARK_LEASE_MIN);
  for (const id of ids.slice(0, ROWS_MAX)) {
    // A lease can have many keys.
    const lease = await turns.run(() => leasePage(store, id, logTimeMs()));
    if (lease !== undefined) leases.push(lease);
  }
  const { found: maps, isWhole: hasAllMaps } = await mapsOf(store, turns);
  return {
    revision: store.revision,
    compactedRevision: store.compactedRevision,
    historyBytes: store.sizes.historyBytes,
    leaseCount,
    jobLeaseCount: leaseCount - ids.length,
    leases,
    watcherCount: watchers.size,
    watchers: [...watchers].slice(0, ROWS_MAX).map(([watch, client]) => watcherPage(watch, client)),
    maps: { first: maps.slice(0, ROWS_MAX), count: maps.length, isWhole: hasAllMaps },
  };
}

/** Undefined if the lease has ended. */
function leasePage(store: Store, id: bigint, timeMs: number): LeasePage | undefined {
  const lease = store.leases.lease(id);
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
