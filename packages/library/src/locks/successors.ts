/** Finds out whether another process has had a name since its holder lost the lease (locks-12). */

import { keyText } from "@holdfast/kv";
import type { Signal } from "@holdfast/replica";
import { keysBelow, queueOf } from "../keyspace/keys.ts";
import { holderIn, readQueue } from "../keyspace/queue.ts";
import type { Read } from "../keyspace/read-keys.ts";
import type { Platform } from "../platform.ts";
import { noTimeout } from "../waiting/deadline.ts";
import type { HeldLease } from "./lease.ts";

/** The time from the key of `lost` to that of `next`, which has joined the same queue. */
interface Gap {
  readonly lost: HeldLease;
  readonly next: HeldLease;
  /** The leases of this handle. */
  readonly ownIds: ReadonlySet<bigint>;
}

/** If there is none, no other handle gets the name before `next` ends. Rejects with `NotDone`. */
export async function hasSuccessor(platform: Platform, gap: Gap, signal: Signal): Promise<boolean> {
  const { next, ownIds } = gap;
  const read: Read = (request) => platform.store.range(request, noTimeout(signal));
  const part = { end: "oldest", count: ownIds.size + 1, maxCreateRevision: next.token } as const;
  const { kvs } = await readQueue(read, next.name, part);
  return kvs.some(({ lease }) => !ownIds.has(lease)) || hadSuccessor(platform, gap, signal);
}

/**
 * Looks in the history for one that has left again. False if that was compacted. Other handles of
 * this process don't count: they were blocked with the holder, and their keys ended with its own.
 */
async function hadSuccessor(
  { store, holder }: Platform,
  { lost, next }: Gap,
  signal: Signal,
): Promise<boolean> {
  const lostKey = keyText(lost.key);
  const others = new Set<string>();
  let isLost = false;
  const history = { ...keysBelow(lost.name), startRevision: lost.token + 1 };
  for await (const { events } of store.watch(history, signal)) {
    for (const { kv } of events) {
      if (kv.modRevision >= next.token) return false;
      const key = keyText(kv.key);
      isLost ||= key === lostKey;
      if (queueOf(kv) === lost.name && holderIn(kv) !== holder) others.add(key);
      else others.delete(key);
      if (isLost && others.size > 0) return true;
    }
  }
  return false;
}
