/**
 * Decides whether a checkpoint may list a pack in which a value is lost (cache-7).
 *
 * That destroys nothing if all snapshots have listed the pack already. Otherwise an older snapshot
 * with the log after it may be the last good copy of the value, and a new checkpoint would end it.
 */

import type { SnapshotStore } from "../snapshots/snapshot-store.ts";
import type { Pack } from "./pack.ts";

/** See `PackFiles.keepDamaged`. */
export async function keepDamaged(store: SnapshotStore, pack: Pack): Promise<boolean> {
  const { stored, packs } = store;
  const lacking = stored.filter(({ table }) => !table?.packs.some(({ id }) => id === pack.id));
  const hasWholeLog = store.logStart() === 0;
  if (lacking.length === 0 && !hasWholeLog) {
    packs.useDamaged(pack);
    return true;
  }
  // A start that reads every byte finds the damage, and then uses that copy.
  if (hasWholeLog || lacking.some((one) => packs.areSoundIn(one))) {
    await store.reader.verifyAtNextStart();
  }
  return false;
}
