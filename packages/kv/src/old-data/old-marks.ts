/**
 * Release 0.2 kept the mark of `once` at the job's name, like a key of a program. The first entry
 * of cluster format 7 copies those marks to where later releases keep theirs (keys-3). It deletes
 * nothing, because a program's key can look the same.
 */

import { type Steps, visitValues } from "../cache/late-values.ts";
import { decodeLossyUtf8 } from "../protobuf/utf8.ts";
import type { KeyValue } from "../response.ts";
import { isOfRecipe, markKey } from "../spared-keys.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { NONE } from "../storage/versions.ts";
import type { Leases } from "../store/leases.ts";
import { sortedByKey } from "../store/sort-keys.ts";
import type { Writer } from "../store/writer.ts";

/** The time to live of the lease of such a mark. */
const OLD_MARK_TTL_S: number = 30 * 86_400;

const VALUE_BYTES_MAX = 300;
/** Leases or keys that are handled before a pause. It takes a few ms. */
const PART = 1000;

/** Whether it has the shape of such a mark: a lease, and `"host pid"` as its value. */
function hasOldMarkShape(kv: Pick<KeyValue, "key" | "lease" | "value">): boolean {
  if (kv.lease <= 0n || kv.value.length > VALUE_BYTES_MAX || isOfRecipe(kv)) return false;
  return /^"[^\s"]+ \d+"$/.test(decodeLossyUtf8(kv.value));
}

/** Writes the copies in the order of their keys, and keeps each mark that is already there. */
export function* copyOldMarks(keys: KeySpace, leases: Leases, writer: Writer): Steps<void> {
  const { versions } = keys;
  const found = yield* sortedByKey(keys, yield* candidatesIn(keys, leases));
  for (let from = 0; from < found.length; from += PART) {
    yield* visitValues(keys, Array.from(found.slice(from, from + PART)), (value, version) => {
      const [name, lease] = [versions.key(version), versions.lease(version)];
      const key = markKey(name);
      if (hasOldMarkShape({ key: name, lease, value }) && keys.find(key) === NONE)
        writer.put({ key, value, lease });
      return true;
    });
    yield;
  }
}

/** The versions of the short keys whose lease has the time to live of a mark. */
function* candidatesIn(keys: KeySpace, leases: Leases): Steps<number[]> {
  const { versions } = keys;
  const isCandidate = (version: number, id: bigint): boolean =>
    version !== NONE &&
    versions.lease(version) === id &&
    versions.valueLength(version) <= VALUE_BYTES_MAX;
  const found: number[] = [];
  let looked = 0;
  for (const id of leases.ids()) {
    if (++looked % PART === 0) yield;
    if (leases.find(id)?.ttlS !== OLD_MARK_TTL_S) continue;
    for (const keyNumber of leases.keysOf(id)) {
      if (isCandidate(keys.newest(keyNumber), id)) found.push(keys.newest(keyNumber));
      if (++looked % PART === 0) yield;
    }
  }
  return found;
}
