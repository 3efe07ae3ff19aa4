/** Sends a range of any size while only a part of it is in memory, for etcd's API. */

import type { KeyValue, Store } from "@holdfast/kv";
import { memoryOfPairs, pairBytes, type Waiter } from "@holdfast/kv";
import type { Turns } from "@holdfast/library";
import { type Paced, waitFor } from "../../state/disk-values.ts";
import { accepted } from "../store-refused.ts";
import { EncodedRange } from "./encoded-range.ts";
import {
  type BegunRange,
  checkWaiter,
  jsonBytes,
  limitOf,
  NO_LIMIT,
  PART_BYTES,
  type Part,
  type PinnedRequest,
  readPart,
  tooLarge,
} from "./range-parts.ts";

/**
 * Reading and sending take less CPU time in larger parts. Only a few responses of a store get
 * those at a time, so that their memory doesn't grow with the number of callers (cache-11).
 */
const LARGE_PART_BYTES = 768 << 10;
const LARGE_PARTS_MAX = 2;
const largePartHolders = new WeakMap<Store, readonly Waiter[]>();

/** An answer whose keys are read from the store one part after the other. */
export interface StreamedRange {
  /** That of the store when it was asked. */
  readonly revision: number;
  /** Throws `StoreRefused` if the store no longer keeps the revision when the rest is read. */
  readonly kvs: Paced<KeyValue>;
  /**
   * The same keys as protobuf, which takes less CPU time than to encode `kvs`. It is set only with
   * `isProtobuf`, and only if the range has several parts.
   */
  readonly encoded?: EncodedRange | undefined;
  /** The sum of their sizes. */
  readonly bytes: number;
  /** About the memory that they take while they are sent. */
  readonly heldBytes: number;
  /** The limit has left out keys. */
  readonly more: boolean;
  /** Keys in the range, whatever the limit and the filters are. */
  readonly count: number;
}

/** How large a response may be, in the encoding that it is sent in. */
export interface SizeLimit {
  readonly bytesMax: number;
  /**
   * Whether it is sent as protobuf, whose size is exact, or as JSON, whose size is estimated. With
   * protobuf, the caller's waiter must abort once the response has been sent, and not earlier.
   */
  readonly isProtobuf?: boolean;
}

/** The size of a part, and what follows it. */
interface PartSize extends Omit<Part, "kvs"> {
  readonly count: number;
  readonly bytes: number;
  /** The length of its longest value. */
  readonly largest: number;
}

/**
 * Measures the rest. Rejects with `StoreRefused` if the response would be larger than about
 * `bytesMax`, and with `NotDone` if a value can't be read.
 */
export async function streamRange(
  store: Store,
  { revision, count, first: begun, request }: BegunRange,
  { bytesMax, isProtobuf = false }: SizeLimit,
  turns: Turns,
  waiter?: Waiter,
): Promise<StreamedRange> {
  const first = begun instanceof Promise ? await begun : begun;
  const [sizeOf, measure] = isProtobuf ? [pairBytes, protobufSize] : [jsonBytes, jsonSize];
  let bytes = first.kvs.reduce((sum, kv) => sum + sizeOf(kv), 0);
  let { more, next } = first;
  let left = limitOf(request) - first.kvs.length;
  let largest = 0;
  while (next !== undefined && bytes <= bytesMax) {
    const rest: PinnedRequest = { ...request, key: next };
    checkWaiter(waiter);
    const part = await turns.run(() => measure(store, rest, left));
    ({ more, next } = part);
    left -= part.count;
    bytes += part.bytes;
    largest = Math.max(largest, part.largest);
  }
  if (bytes > bytesMax) throw tooLarge(bytesMax);
  // The first part stays. Of the others, one is being encoded while the next is read.
  const heldBytes = memoryOfPairs(first.kvs) + 2 * largest;
  if (first.next === undefined) return { revision, count, more, kvs: first.kvs, bytes, heldBytes };
  const hasLongRest = largest > 0 && bytes > 2 * PART_BYTES;
  const isLarge = isProtobuf && hasLongRest && claimLargeParts(store, waiter);
  const partBytes = isLarge ? LARGE_PART_BYTES : PART_BYTES;
  const encoded = isProtobuf
    ? new EncodedRange(store, request, first, partBytes, waiter)
    : undefined;
  return { revision, count, more, kvs: pairsOf(store, request, first), encoded, bytes, heldBytes };
}

function protobufSize(store: Store, request: PinnedRequest, left: number): PartSize {
  const part = accepted(store.reads.protobufPart(request, left, NO_LIMIT));
  // The part is valid only in this turn.
  const { count, bytes, largest, more, next } = part;
  return { count, bytes, largest, more, next };
}

function jsonSize(store: Store, request: PinnedRequest, left: number): PartSize {
  const size = { count: 0, bytes: 0, largest: 0, more: false };
  const part = store.reads.part(request, (kv) => {
    size.more = size.count === left;
    if (size.more) return false;
    size.count++;
    size.bytes += jsonBytes(kv);
    size.largest = Math.max(size.largest, kv.value.length);
    return true;
  });
  return { next: size.more ? undefined : accepted(part).next, ...size };
}

function* pairsOf(store: Store, request: PinnedRequest, first: Part): Paced<KeyValue> {
  let part = first;
  let left = limitOf(request);
  for (;;) {
    yield* part.kvs;
    left -= part.kvs.length;
    if (part.next === undefined) return;
    const late = store.reads.newLateValues();
    late.isShortLived = true;
    part = readPart(store, { ...request, key: part.next }, left, late);
    yield* waitFor(late.arrive());
  }
}

/** The claim lasts until `waiter` aborts. */
function claimLargeParts(store: Store, waiter: Waiter | undefined): boolean {
  if (waiter === undefined) return false;
  const others = largePartHolders.get(store)?.filter(({ aborted }) => !aborted) ?? [];
  if (others.length >= LARGE_PARTS_MAX) return false;
  largePartHolders.set(store, [...others, waiter]);
  return true;
}
