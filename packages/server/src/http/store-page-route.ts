/** `GET /store`: what the live page shows of the store besides its keys. */

import type { OpenWatch } from "@holdfast/cluster/internal";
import type { Store } from "@holdfast/kv";
import type { KvService } from "../service/kv-service.ts";
import { toBase64 } from "./request-json.ts";
import type { ApiResponse } from "./response-writer.ts";
import type { LeasedKey, LeasePage, StorePage, WatcherPage } from "./store-page.ts";

const LEASES_MAX = 100;
const WATCHERS_MAX = 100;
const KEYS_MAX = 10;

export async function storePageOf(service: KvService): Promise<ApiResponse> {
  const { watchers } = service;
  const { local: store, turns } = service.store;
  const leases: LeasePage[] = [];
  for (const id of store.leaseIds().slice(0, LEASES_MAX)) {
    // A lease can have many keys.
    const lease = await turns.run(() => leasePage(store, id, service.node.logTimeMs));
    if (lease !== undefined) leases.push(lease);
  }
  const page: StorePage = {
    revision: store.revision,
    compactedRevision: store.compactedRevision,
    historyBytes: store.historyBytes,
    leaseCount: store.leaseCount,
    leases,
    watcherCount: watchers.size,
    watchers: [...watchers]
      .slice(0, WATCHERS_MAX)
      .map(([watch, client]) => watcherPage(watch, client)),
  };
  return { status: 200, body: page };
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
  const found = store.range({ key, keysOnly: true });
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
