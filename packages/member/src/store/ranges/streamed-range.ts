/** Sends a range of any size while only a part of it is in memory, for etcd's API. */

import type { Turns } from "@holdfast/cluster/internal";
import type { KeyValue, Store } from "@holdfast/kv";
import { memoryOfPairs, type Waiter } from "@holdfast/kv/internal";
import { type Paced, waitFor } from "../../state/disk-values.ts";
import { accepted } from "../store-refused.ts";
import {
  type BegunRange,
  checkWaiter,
  jsonBytes,
  limitOf,
  PART_BYTES,
  type Part,
  type PinnedRequest,
  readPart,
  tooLarge,
} from "./range-parts.ts";

/**
 * Reading from the disk takes less CPU time in larger parts. Only a few responses of a store get
 * those at a time, so that their memory doesn't grow with the number of callers (cache-11).
 */
const LARGE_PART_BYTES = 1 << 20;
const LARGE_PARTS_MAX = 2;
const largePartHolders = new WeakMap<Store, readonly Waiter[]>();

/** An answer whose keys are read from the store one part after the other. */
export interface StreamedRange {
  /** That of the store when it was asked. */
  readonly revision: number;
  /** Throws `StoreRefused` if the store no longer keeps the revision when the rest is read. */
  readonly kvs: Paced<KeyValue>;
  /** The sum of their sizes. */
  readonly bytes: number;
  /** About the memory that they take while they are sent. */
  readonly heldBytes: number;
  /** It is one of the few responses that may be sent in larger parts. */
  readonly isLarge?: boolean | undefined;
  /** The limit has left out keys. */
  readonly more: boolean;
  /** Keys in the range, whatever the limit and the filters are. */
  readonly count: number;
}

/** How large a response may be, in the encoding that it is sent in. */
export interface SizeLimit {
  readonly bytesMax: number;
  /** Default: about its size in JSON. */
  readonly sizeOf?: (kv: KeyValue) => number;
  /** Only for a caller whose waiter aborts when the response has been sent, and not earlier. */
  readonly allowsLargeParts?: boolean;
}

/**
 * Measures the rest. Rejects with `StoreRefused` if the response would be larger than about
 * `bytesMax`, and with `NotDone` if a value can't be read.
 */
export async function streamRange(
  store: Store,
  { revision, count, first: begun, request }: BegunRange,
  { bytesMax, sizeOf = jsonBytes, allowsLargeParts = false }: SizeLimit,
  turns: Turns,
  waiter?: Waiter,
): Promise<StreamedRange> {
  const first = begun instanceof Promise ? await begun : begun;
  let bytes = first.kvs.reduce((sum, kv) => sum + sizeOf(kv), 0);
  let { more, next } = first;
  let left = limitOf(request) - first.kvs.length;
  let largest = 0;
  const measure = (key: Uint8Array): Uint8Array | undefined => {
    const part = store.reads.part({ ...request, key }, (kv) => {
      more = left-- === 0;
      if (more) return false;
      bytes += sizeOf(kv);
      largest = Math.max(largest, kv.value.length);
      return true;
    });
    return more ? undefined : accepted(part).next;
  };
  while (next !== undefined && bytes <= bytesMax) {
    const from: Uint8Array = next;
    checkWaiter(waiter);
    next = await turns.run(() => measure(from));
  }
  if (bytes > bytesMax) throw tooLarge(bytesMax);
  const hasLongRest = largest > 0 && bytes > 2 * PART_BYTES;
  const isLarge = allowsLargeParts && hasLongRest && claimLargeParts(store, waiter);
  const kvs =
    first.next === undefined
      ? first.kvs
      : allOf(store, request, first, isLarge ? waiter : undefined);
  // The first part stays. Of the others, one is being encoded while the next is read.
  return {
    revision,
    count,
    more,
    kvs,
    bytes,
    isLarge,
    heldBytes: memoryOfPairs(first.kvs) + 2 * largest,
  };
}

/** With `holder`, which has claimed them, the parts are large. */
function* allOf(
  store: Store,
  request: PinnedRequest,
  first: Part,
  holder?: Waiter,
): Paced<KeyValue> {
  const partBytes = holder === undefined ? PART_BYTES : LARGE_PART_BYTES;
  let part = first;
  let left = limitOf(request);
  for (;;) {
    yield* part.kvs;
    left -= part.kvs.length;
    if (part.next === undefined) return;
    const late = store.reads.newLateValues();
    late.isShortLived = true;
    part = readPart(store, { ...request, key: part.next }, left, late, partBytes);
    yield* waitFor(late.arrive(holder));
  }
}

/** The claim lasts until `waiter` aborts. */
function claimLargeParts(store: Store, waiter: Waiter | undefined): boolean {
  if (waiter === undefined || store.onDiskBytes === 0) return false;
  const others = largePartHolders.get(store)?.filter(({ aborted }) => !aborted) ?? [];
  if (others.length >= LARGE_PARTS_MAX) return false;
  largePartHolders.set(store, [...others, waiter]);
  return true;
}
