/**
 * Reads ranges of any size, all keys as of one revision. Only a part of a long range is in memory
 * at a time, and other work gets a turn between the parts.
 */

import { NotDone } from "@holdfast/cluster";
import type { KeysRequest, RangeAnswer, Turns } from "@holdfast/cluster/internal";
import type {
  Caller,
  KeyValue,
  OversizedResponse,
  RangeRequest,
  RangeResponse,
  Store,
} from "@holdfast/kv";
import { type Paced, rejectUnreadable, waitFor } from "./disk-values.ts";
import { SMALL_READ_BYTES } from "./large-reads.ts";
import { accepted, StoreRefused } from "./store-refused.ts";

/** A part ends with the key that exceeds this. */
const PART_BYTES = 64 * 1024;

/** Maximum JSON around the key and value of a pair. */
const OVERHEAD_BYTES = 160;

/** To sort more keys by something else than themselves would stop the server for too long. */
const SORTED_KEYS_MAX = 100_000;

/** An answer whose keys are read from the store one part after the other. */
export interface StreamedRange {
  /** That of the store when it was asked. */
  readonly revision: number;
  /** Throws `StoreRefused` if the rest is compacted before it has been read. */
  readonly kvs: Paced<KeyValue>;
  /** The sum of their sizes. */
  readonly bytes: number;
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
}

/** A range that has been read up to `next`, or completely. */
interface Part {
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  readonly next: Uint8Array | undefined;
  /** Set if values are missing until then. */
  readonly arrival?: Promise<void> | undefined;
}

export interface BegunRange {
  readonly revision: number;
  readonly count: number;
  /** A promise while it waits for the disk. That rejects like `streamRange`. */
  readonly first: Part | Promise<Part>;
  /** For the rest. */
  readonly request: PinnedRequest;
}

type PinnedRequest = KeysRequest & { readonly revision: number };

/** The refusal of a range that exceeds `SMALL_READ_BYTES`. It must be read again in its turn. */
export const NEEDS_TURN: StoreRefused = tooLarge(SMALL_READ_BYTES);

/**
 * Reads the first part at once. Throws `StoreRefused` if the store refuses the request. For
 * `diskBytesMax`, see `StoreReads.range`.
 */
export function beginRange(
  store: Store,
  request: RangeRequest,
  caller?: Caller,
  diskBytesMax?: number,
): BegunRange {
  store.operations.ranges++;
  const { revision } = store;
  const wanted = request.revision ?? 0;
  const pinned = { ...request, revision: wanted > 0 ? wanted : revision };
  if (!isLong(request)) return readAtOnce(store, request, pinned, caller, diskBytesMax);
  const { count } = accepted(store.range({ ...request, countOnly: true }, caller));
  if (isInKeyOrder(request)) {
    const part = readPart(store, pinned, limitOf(request));
    const first = part.arrival === undefined ? part : later(part.arrival, () => part);
    return { revision, count, first, request: pinned };
  }
  if (count > SORTED_KEYS_MAX) {
    const advice = `can't sort ${count} keys, at most ${SORTED_KEYS_MAX}: request a smaller range`;
    throw new StoreRefused("invalid-argument", advice);
  }
  return readAtOnce(store, request, pinned, caller, diskBytesMax);
}

function readAtOnce(
  store: Store,
  request: RangeRequest,
  pinned: PinnedRequest,
  caller: Caller | undefined,
  diskBytesMax: number | undefined,
): BegunRange {
  const { revision } = store;
  const answer = store.reads.range(request, caller, diskBytesMax);
  if (answer instanceof Promise) {
    const { count } = accepted(store.range({ ...request, countOnly: true }, caller));
    return { revision, count, first: later(answer, wholePart), request: pinned };
  }
  const first = wholePart(accepted(answer));
  return { revision, count: first.count, first, request: pinned };
}

function wholePart(answer: RangeResponse | OversizedResponse): Part & { readonly count: number } {
  if ("bytesMax" in answer) {
    throw answer.bytesMax === SMALL_READ_BYTES ? NEEDS_TURN : tooLarge(answer.bytesMax);
  }
  return { kvs: answer.kvs, more: answer.more, count: answer.count, next: undefined };
}

/** The call may end before it asks for this part. */
function later<T>(arrival: Promise<T>, partOf: (arrived: T) => Part): Promise<Part> {
  const part = arrival.then(partOf, rejectUnreadable);
  part.catch(() => {});
  return part;
}

function tooLarge(bytesMax: number): StoreRefused {
  const advice = `the response would exceed ${bytesMax} bytes: use limit or range_end to request less`;
  return new StoreRefused("invalid-argument", advice);
}

/**
 * Measures the rest. Rejects with `StoreRefused` if the response would be larger than about
 * `bytesMax`, and with `NotDone` if a value can't be read.
 */
export async function streamRange(
  store: Store,
  { revision, count, first: begun, request }: BegunRange,
  { bytesMax, sizeOf = jsonBytes }: SizeLimit,
  turns: Turns,
): Promise<StreamedRange> {
  const first = begun instanceof Promise ? await begun : begun;
  let bytes = first.kvs.reduce((sum, kv) => sum + sizeOf(kv), 0);
  let { more, next } = first;
  let left = limitOf(request) - first.kvs.length;
  const measure = (key: Uint8Array): Uint8Array | undefined => {
    const part = store.reads.part({ ...request, key }, (kv) => {
      more = left-- === 0;
      if (!more) bytes += sizeOf(kv);
      return !more;
    });
    return more ? undefined : accepted(part).next;
  };
  while (next !== undefined && bytes <= bytesMax) {
    const from: Uint8Array = next;
    next = await turns.run(() => measure(from));
  }
  if (bytes > bytesMax) throw tooLarge(bytesMax);
  const kvs = first.next === undefined ? first.kvs : allOf(store, request, first);
  return { revision, count, more, kvs, bytes };
}

/** Reads the rest into memory. Rejects with `StoreRefused`, or `NotDone` if it is too large. */
export async function readRange(
  store: Store,
  { revision, count, first, request }: BegunRange,
  turns: Turns,
  bytesMax: number = Number.POSITIVE_INFINITY,
): Promise<RangeAnswer> {
  let part = first instanceof Promise ? await first : first;
  const kvs = [...part.kvs];
  let bytes = 0;
  for (;;) {
    for (const { key, value } of part.kvs) bytes += key.length + value.length;
    if (bytes > bytesMax) {
      throw new NotDone("too-large", `The answer has more than ${bytesMax} bytes: ask for less`);
    }
    if (part.next === undefined) break;
    const from = { ...request, key: part.next };
    part = await turns.run(() => readPart(store, from, limitOf(request) - kvs.length));
    if (part.arrival !== undefined) await part.arrival.catch(rejectUnreadable);
    // Not as arguments: there may be too many for a call.
    for (const kv of part.kvs) kvs.push(kv);
  }
  return { revision, count, more: part.more, kvs };
}

function* allOf(store: Store, request: PinnedRequest, first: Part): Paced<KeyValue> {
  let part = first;
  let left = limitOf(request);
  for (;;) {
    yield* part.kvs;
    left -= part.kvs.length;
    if (part.next === undefined) return;
    part = readPart(store, { ...request, key: part.next }, left);
    yield* waitFor(part.arrival);
  }
}

/** Reads at most `left` keys. If there is another one, `more` is true. */
function readPart(store: Store, request: PinnedRequest, left: number): Part {
  const kvs: KeyValue[] = [];
  let bytes = 0;
  let more = false;
  const part = store.reads.part(request, (kv, copy) => {
    if (request.onlyLeased === true && kv.lease <= 0n) return true;
    more = kvs.length === left;
    if (more) return false;
    kvs.push(copy());
    bytes += jsonBytes(kv);
    return bytes < PART_BYTES;
  });
  const { next, arrival } = accepted(part);
  return { kvs, more, next: more ? undefined : next, arrival };
}

function isLong({ rangeEnd, countOnly }: RangeRequest): boolean {
  return rangeEnd !== undefined && rangeEnd.length > 0 && countOnly !== true;
}

function isInKeyOrder({ sortTarget = "key", sortOrder = "none" }: RangeRequest): boolean {
  return sortTarget === "key" && sortOrder !== "descend";
}

function limitOf({ limit = 0 }: RangeRequest): number {
  return limit > 0 ? limit : Number.POSITIVE_INFINITY;
}

function jsonBytes({ key, value }: KeyValue): number {
  return OVERHEAD_BYTES + ((key.length + value.length) * 4) / 3;
}
