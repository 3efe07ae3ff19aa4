/**
 * Keeps the lists of open failures of all schedules within 2 MB (schedules-13). No process knows
 * their size, so one that is about to add a failure measures it now and then.
 */

import type { KeyValue } from "@holdfast/kv";
import { versionBytes } from "@holdfast/kv";
import { readKeys } from "../keyspace/read-keys.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import { CHUNK_BYTES_MAX } from "./open-list.ts";
import { OPEN_LIST_KEYS, openListKeys, ownerOfChunk, RECORD_KEYS } from "./record-keys.ts";

interface Measurement {
  readonly bytes: Promise<number>;
  /** The number of chunks when it began. */
  readonly chunks: number;
  /** The failures that this process has wanted to add since. */
  uses: number;
}

/** The rest of the 2 MB is for what the processes add between their measurements. */
const BYTES_MAX = 1.8e6;
const KEY_BYTES_MAX = 50;
/** A measurement serves at least this many failures, and one more for each 2000 bytes left. */
const USES_MIN = 100;
const BYTES_PER_USE = 2000;
const DELETES_MAX = 120;

const measurements = new WeakMap<StorePort, Measurement>();

/** Whether another failure may be listed. Rejects like the store. */
export async function hasSpaceForFailure(store: StorePort, limits: CallOptions): Promise<boolean> {
  const { count: chunks } = await store.range({ ...OPEN_LIST_KEYS, countOnly: true }, limits);
  if (chunks * versionBytes(KEY_BYTES_MAX, CHUNK_BYTES_MAX) <= BYTES_MAX) return true;
  for (;;) {
    const known = measurements.get(store) ?? { bytes: measure(store, limits), chunks, uses: 0 };
    const forget = (): boolean => measurements.get(store) === known && measurements.delete(store);
    measurements.set(store, known);
    const bytes = await known.bytes.catch((error: unknown) => {
      forget();
      throw error;
    });
    const leftBytes = BYTES_MAX - bytes;
    const hasShrunk = leftBytes <= 0 && chunks < known.chunks;
    const hasGrown = chunks > known.chunks + USES_MIN + leftBytes / BYTES_PER_USE && leftBytes > 0;
    const isOld = known.uses++ >= Math.max(USES_MIN, leftBytes / BYTES_PER_USE);
    if (!isOld && !hasShrunk && !hasGrown) return leftBytes > 0;
    forget();
  }
}

async function measure(store: StorePort, limits: CallOptions): Promise<number> {
  const { kvs } = await readKeys(store, OPEN_LIST_KEYS, limits);
  return sizeOf(kvs) < BYTES_MAX ? sizeOf(kvs) : sizeOf(await withoutOrphans(store, kvs, limits));
}

/** Deletes the lists whose records a process of 0.10 has removed, and returns the other chunks. */
async function withoutOrphans(
  store: StorePort,
  chunks: readonly KeyValue[],
  limits: CallOptions,
): Promise<readonly KeyValue[]> {
  const { kvs } = await readKeys(store, { ...RECORD_KEYS, keysOnly: true }, limits);
  const ids = new Set(kvs.map(({ createRevision }) => createRevision));
  const orphans = [...new Set(chunks.map(({ key }) => ownerOfChunk(key)))].filter(
    (id) => !ids.has(id),
  );
  while (orphans.length > 0) {
    const some = orphans.splice(0, DELETES_MAX);
    const success = some.map((id) => ({ kind: "delete-range", ...openListKeys(id) }) as const);
    await store.execute({ kind: "txn", success }, limits);
  }
  return chunks.filter(({ key }) => ids.has(ownerOfChunk(key)));
}

function sizeOf(chunks: readonly KeyValue[]): number {
  return chunks.reduce((sum, { key, value }) => sum + versionBytes(key.length, value.length), 0);
}
