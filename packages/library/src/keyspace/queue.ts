/**
 * Reads the queue of a name. Its keys are those of the locks and elections in etcd's clients, and
 * share their prefix with nested names, items of maps and any other keys.
 */

import type { KeyValue, RangeRequest } from "@holdfast/kv";
import { keyAfter } from "@holdfast/kv";
import { Refused } from "../errors.ts";
import { bytesOf, keysBelow, queueOf, textOf } from "./keys.ts";
import { isTooLarge, pageOf, type Read } from "./read-keys.ts";

/** Holders and waiters, the newest first, as of `revision`. */
export interface Queue {
  readonly kvs: readonly KeyValue[];
  readonly revision: number;
}

const PAGE_KEYS = 1000;
/** Extra keys that the first and the second read ask for, in case some aren't of the queue. */
const OTHER_KEYS = [14, PAGE_KEYS];
const PERMITS = / permits=([1-9]\d*)$/;
const LEASE_DIGITS = bytesOf("-0123456789abcdef");

/** The value of a key in a queue. That of a lock is the holder alone. */
export function queueValue(holder: string, permits: number): Uint8Array {
  return bytesOf(permits === 1 ? holder : `${holder} permits=${permits}`);
}

export function holderIn({ value }: KeyValue): string {
  return textOf(value).replace(PERMITS, "");
}

/** How many may hold the name while this key does. */
export function permitsIn({ value }: KeyValue): number {
  return Number(PERMITS.exec(textOf(value))?.[1] ?? 1);
}

/** Which keys of a queue to read. */
export interface QueuePart
  extends Pick<RangeRequest, "keysOnly" | "minCreateRevision" | "maxCreateRevision"> {
  readonly end: "oldest" | "newest";
  readonly count: number;
}

/** Asks for the oldest or newest keys below the name. The store has an index for that. */
export function endBelow(name: string, end: QueuePart["end"], limit: number): RangeRequest {
  const sortOrder = end === "newest" ? "descend" : "ascend";
  return { ...keysBelow(name), sortTarget: "create", sortOrder, limit };
}

/** At least `count` keys at one end of the queue, or all of it if it has fewer. */
export async function readQueue(read: Read, name: string, part: QueuePart): Promise<Queue> {
  const { end, count, ...filter } = part;
  for (const others of OTHER_KEYS) {
    const request = { ...endBelow(name, end, count + others), ...filter };
    const page = await read(request).catch(unlessTooMuch);
    if (page === undefined) break;
    const kvs = page.kvs.filter((kv) => queueOf(kv) === name);
    if (page.more && kvs.length < count) continue;
    return { kvs: end === "newest" ? kvs : kvs.reverse(), revision: page.revision };
  }
  return scanQueue(read, name, filter);
}

/** The oldest holder of the name; undefined if it is free. */
export async function readHolder(
  read: Read,
  name: string,
): Promise<{ readonly holder: string; readonly token: number } | undefined> {
  const oldest = (await readQueue(read, name, { end: "oldest", count: 1 })).kvs.at(-1);
  return oldest && { holder: holderIn(oldest), token: oldest.createRevision };
}

/** There are too many keys to sort, or their values are too large for an answer. */
function unlessTooMuch(error: unknown): undefined {
  if (error instanceof Refused || isTooLarge(error)) return undefined;
  throw error;
}

/** The whole queue, however many other keys there are below the name. */
async function scanQueue(
  read: Read,
  name: string,
  filter: Omit<QueuePart, "end" | "count">,
): Promise<Queue> {
  const below = keysBelow(name);
  const kvs: KeyValue[] = [];
  let request = { ...below, ...filter, limit: PAGE_KEYS, revision: 0, onlyLeased: true };
  for (;;) {
    const page = await pageOf(read, request);
    if (page === "compacted") return scanQueue(read, name, filter);
    const revision = request.revision || page.revision;
    kvs.push(...page.kvs.filter((kv) => queueOf(kv) === name));
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) {
      return { kvs: kvs.sort((a, b) => b.createRevision - a.createRevision), revision };
    }
    request = { ...request, key: nextCandidate(last.key, below.key.length), revision };
  }
}

/** Where to go on after `key`. Skips keys that can't end in the id of a lease from `start` on. */
function nextCandidate(key: Uint8Array, start: number): Uint8Array {
  const at = key.findIndex((byte, index) => index >= start && !LEASE_DIGITS.includes(byte));
  const other = key[at];
  if (other === undefined || other === 0xff) return keyAfter(key);
  return Uint8Array.from([...key.subarray(0, at), other + 1]);
}
