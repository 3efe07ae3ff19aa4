/**
 * Tells the keys of locks and jobs from all others, by a key and its lease alone. A program's write
 * treats them as if they didn't exist (keys-1). Stored entries depend on all of this. The layout is
 * in docs/internals/key-layout.md.
 */

import type { Command } from "./request.ts";
import type { KeyValue } from "./response.ts";
import type { Versions } from "./storage/versions.ts";

type LeasedKey = Pick<KeyValue, "key" | "lease">;

/** The cluster format from which on the store spares those keys, and has all marks in one place. */
export const SPARING_FORMAT = 7;

/** The leases of marks are the highest 2^36 ids. A random id is among them once in 2^27. */
export const MARK_LEASE_MIN: bigint = 2n ** 63n - 2n ** 36n;

/** The keys of jobs begin with byte 255, which no text does, and `once/`. No key is just that. */
export const JOB_PREFIX: Uint8Array = Uint8Array.from("\xffonce/", (one) => one.charCodeAt(0));

/** The key of the mark of a job. */
export function markKey(name: Uint8Array): Uint8Array {
  const key = new Uint8Array(JOB_PREFIX.length + name.length);
  key.set(JOB_PREFIX);
  key.set(name, JOB_PREFIX.length);
  return key;
}

/** Whether it is a mark, the copy of one, or the record of a schedule. */
export function isOfJob({ key, lease }: LeasedKey): boolean {
  return (
    lease >= MARK_LEASE_MIN || (lease > 0n && JOB_PREFIX.every((byte, at) => key[at] === byte))
  );
}

/** Whether it is the key of a holder, a waiter or a job. */
export function isOfRecipe(kv: LeasedKey): boolean {
  if (kv.lease <= 0n) return false;
  if (isOfJob(kv)) return true;
  // The store asks this for each key with a lease, so the key doesn't become a text.
  const end = `/${kv.lease.toString(16)}`;
  const start = kv.key.length - end.length;
  let at = 0;
  while (at < end.length && kv.key[start + at] === end.charCodeAt(at)) at++;
  return at === end.length;
}

/** Whether it is a write of `kv` or of a map. */
export function isOfProgram(command: Command): boolean {
  return "isOfProgram" in command && command.isOfProgram === true;
}

/** Whether such a write passes over this version. The key of a lock is found by its full name. */
export function isSpared(versions: Versions, version: number, isByFullName: boolean): boolean {
  const lease = versions.lease(version);
  if (lease <= 0n) return false;
  const kv = { key: versions.key(version), lease };
  return isByFullName ? isOfJob(kv) : isOfRecipe(kv);
}
