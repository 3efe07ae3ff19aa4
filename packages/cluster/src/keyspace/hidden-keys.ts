/**
 * Tells the keys of locks and jobs from all others, by a key and its lease alone. The layout is in
 * docs/guide/keys.md.
 */

import type { KeyRange, KeyValue } from "@holdfast/kv";
import { isSingleKey } from "@holdfast/kv";
import { concatBytes, startsWith } from "@holdfast/replica";
import { bytesOf, queueKey, queueOf, textOf } from "./keys.ts";

/** The leases of marks are the highest 2^36 ids. A random id is among them once in 2^27. */
export const MARK_LEASE_MIN: bigint = 2n ** 63n - 2n ** 36n;

/** No text begins with this byte. */
const RESERVED = 0xff;
const MARKS = concatBytes([Uint8Array.of(RESERVED), bytesOf("once/")]);

/** The keys of marks, and those of the records and histories of schedules. "0" follows "/". */
export const JOB_KEYS: KeyRange = {
  key: MARKS,
  rangeEnd: concatBytes([Uint8Array.of(RESERVED), bytesOf("once0")]),
};

/** A key that never exists. */
export const NO_KEY: Uint8Array = MARKS;

/** The key of the mark of a job. */
export function markKey(name: Uint8Array): Uint8Array {
  return concatBytes([MARKS, name]);
}

/** Whether `kv` leaves this key out of `keys`. The key of a lock is found by its full name only. */
export function isHidden(kv: KeyValue, keys: KeyRange): boolean {
  if (kv.lease <= 0n) return false;
  return isOfJob(kv) || (!isSingleKey(keys) && queueOf(kv) !== undefined);
}

/** Whether it is the key of a holder, a waiter or a mark. */
export function isOfRecipe(kv: Pick<KeyValue, "key" | "lease">): boolean {
  if (kv.lease <= 0n) return false;
  if (isOfJob(kv)) return true;
  // The store asks this for each key with a lease, so the key doesn't become a text.
  const end = queueKey("", kv.lease);
  const start = kv.key.length - end.length;
  let at = 0;
  while (at < end.length && kv.key[start + at] === end.charCodeAt(at)) at++;
  return at === end.length;
}

/** Whether it is a mark, the copy of one, or the record of a schedule. */
export function isOfJob({ key, lease }: Pick<KeyValue, "key" | "lease">): boolean {
  return lease >= MARK_LEASE_MIN || (lease > 0n && startsWith(key, MARKS));
}

/** Whether it is the copy of a mark at the name of its job. */
export function isMarkCopy({ key, lease }: KeyValue): boolean {
  return lease >= MARK_LEASE_MIN && !startsWith(key, MARKS);
}

/**
 * Whether it is a mark of the first release: the job's name, with `"host pid"` and a lease. A key
 * of a program can look the same, so `kv` doesn't hide these.
 */
export function isOldMark({ value, lease }: KeyValue): boolean {
  if (lease <= 0n || lease >= MARK_LEASE_MIN || value.length > 300) return false;
  return /^"[^\s"]+ \d+"$/.test(textOf(value));
}
