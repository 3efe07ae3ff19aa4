/** The keys that `kv` and maps leave out. The layout is in docs/internals/key-layout.md. */

import type { KeyRange, KeyValue } from "@holdfast/kv";
import { isOfJob, isOfRecipe, isSingleKey, JOB_PREFIX } from "@holdfast/kv";

/** The keys of marks, and those of the records and histories of schedules. "0" follows "/". */
export const JOB_KEYS: KeyRange = { key: JOB_PREFIX, rangeEnd: JOB_PREFIX.with(-1, 0x30) };

/** A key that never exists. */
export const NO_KEY: Uint8Array = JOB_PREFIX;

/** Whether `kv` leaves this key out of `keys`. The key of a lock is found by its full name only. */
export function isHidden(kv: KeyValue, keys: KeyRange): boolean {
  return isSingleKey(keys) ? isOfJob(kv) : isOfRecipe(kv);
}
