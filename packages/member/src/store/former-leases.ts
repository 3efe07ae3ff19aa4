/** Frees what earlier processes of this member held, without waiting for the TTL (locks-14). */

import { type LeaseOwner, leasesOf, retry, settles } from "@holdfast/library";
import type { MemberStore } from "./member-store.ts";

/** A start without a majority is delayed by this time. */
const WAIT_MS = 1000;
/** Far below the proposals that a member may have pending. */
const REVOKES_MAX = 256;

/**
 * The host must know that these `owners` are gone. If the local copy has leases of theirs, this
 * resolves when they have ended, so that the first calls find their names free; after a second at
 * the latest. The tries go on until the member closes. Never rejects.
 */
export async function freeFormerLeases(
  store: MemberStore,
  owners: readonly LeaseOwner[],
): Promise<void> {
  if (owners.length === 0) return;
  const { clock } = store.turns;
  // If that fails, the leases end with their TTL.
  const freed = revokeAll(store, owners).catch(() => {});
  if (leasesOf(store.local, owners).length > 0) await settles(clock, freed, { timeoutMs: WAIT_MS });
}

function revokeAll(store: MemberStore, owners: readonly LeaseOwner[]): Promise<void> {
  return retry(store.turns.clock, store.stopped, async (options) => {
    const ids = await store.reads.look((local) => leasesOf(local, owners), options);
    for (let at = 0; at < ids.length; at += REVOKES_MAX) {
      const some = ids.slice(at, at + REVOKES_MAX);
      await Promise.all(some.map((id) => store.execute({ kind: "lease-revoke", id }, options)));
    }
  });
}
