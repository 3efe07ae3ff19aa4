/** Who holds locks, leaderships and semaphores, and who waits: the queues, for operators. */

import type { KeyValue } from "@holdfast/kv";
import { rangeOf } from "../handle/kv-requests.ts";
import { JOB_KEYS } from "../keyspace/hidden-keys.ts";
import { isPlainLease, isTermLease, queueIdOf, queueOf } from "../keyspace/keys.ts";
import { holderIn, permitsIn } from "../keyspace/queue.ts";
import { readKeys } from "../keyspace/read-keys.ts";
import type { StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";

/** A name with its queue. A job of `once` that is running counts as a lock. */
export interface HeldName {
  readonly name: string;
  readonly kind: "lock" | "leader" | "semaphore";
  /** How many may hold it, according to those that do. */
  readonly permits: number;
  /** At least one. Like `waiters` in the order of their tokens. */
  readonly holders: readonly NameClaim[];
  readonly waiters: readonly NameClaim[];
}

export interface NameClaim {
  /** Host and process id, or what a client of etcd has written. */
  readonly holder: string;
  /** The fencing token. A waiter keeps it when its turn comes. */
  readonly token: number;
  /** The id of its lease, in hexadecimal digits. Its key in the store is `name/lease`. */
  readonly lease: string;
  /** It has held the name, or waited for it, for at least this long. Absent if that is unknown. */
  readonly ageMs?: number;
}

/** The names that begin with `prefix`, as of one revision. Rejects like `StorePort.range`. */
export async function readHeldNames(
  store: StorePort,
  prefix: string,
  limits: CallOptions,
): Promise<readonly HeldName[]> {
  const isWanted = (kv: KeyValue): boolean => queueOf(kv)?.startsWith(prefix) === true;
  const keys = { ...rangeOf({ prefix }), onlyLeased: true };
  return heldNamesIn((await readKeys(store, keys, limits, { isWanted, skip: JOB_KEYS })).kvs);
}

/** The queues among these keys, in the order of their names. Other keys are ignored. */
function heldNamesIn(kvs: readonly KeyValue[]): readonly HeldName[] {
  const queues = new Map<string, { readonly name: string; readonly kvs: KeyValue[] }>();
  for (const kv of kvs.toSorted((a, b) => a.createRevision - b.createRevision)) {
    const name = queueOf(kv);
    if (name === undefined || isPlainLease(name)) continue;
    const id = queueIdOf(kv);
    const queue = queues.get(id) ?? { name, kvs: [] };
    queue.kvs.push(kv);
    queues.set(id, queue);
  }
  const inOrder = [...queues.values()].sort((one, other) => (one.name < other.name ? -1 : 1));
  return inOrder.map((queue) => heldName(queue.name, queue.kvs));
}

/** A key holds the name if fewer keys are before it than it and each of them permits (locks-8). */
export function heldName(name: string, queue: readonly KeyValue[]): HeldName {
  let permits = Number.POSITIVE_INFINITY;
  let held = 0;
  for (const kv of queue) {
    const least = Math.min(permits, permitsIn(kv));
    if (held >= least) break;
    permits = least;
    held++;
  }
  const single = isTermLease(queue[0]?.lease ?? 0n) ? "leader" : "lock";
  const claims = queue.map((kv) => ({
    holder: holderIn(kv),
    token: kv.createRevision,
    lease: kv.lease.toString(16),
  }));
  const kind = permits > 1 ? "semaphore" : single;
  return { name, kind, permits, holders: claims.slice(0, held), waiters: claims.slice(held) };
}
