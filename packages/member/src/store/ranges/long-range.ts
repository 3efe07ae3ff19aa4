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
import { type LateValues, memoryOfPairs, OWNER, type Waiter } from "@holdfast/kv/internal";
import { type Paced, rejectUnreadable, waitFor } from "../../state/disk-values.ts";
import { accepted, StoreRefused } from "../store-refused.ts";
import { SMALL_READ_BYTES } from "./large-reads.ts";

/** A part ends with the key that exceeds this. */
const PART_BYTES = 64 * 1024;

/**
 * Reading from the disk takes less CPU time in larger parts. Only a few responses of a store get
 * those at a time, so that their memory doesn't grow with the number of callers (cache-11).
 */
const LARGE_PART_BYTES = 1 << 20;
const LARGE_PARTS_MAX = 2;
const largePartHolders = new WeakMap<Store, readonly Waiter[]>();

/** Maximum JSON around the key and value of a pair. */
const OVERHEAD_BYTES = 160;

/** To sort more keys by something else than themselves would stop the server for too long. */
const SORTED_KEYS_MAX = 100_000;

const NO_LIMIT = Number.POSITIVE_INFINITY;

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

/** A range that has been read up to `next`, or completely. */
interface Part {
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  readonly next: Uint8Array | undefined;
}

export interface BegunRange {
  readonly revision: number;
  readonly count: number;
  /** A promise while it waits for the disk. That rejects like `streamRange`. */
  readonly first: Part | Promise<Part>;
  /** For the rest. */
  readonly request: PinnedRequest;
}

/** The limits of an answer that is read as a whole. */
interface AnswerLimits {
  /** Larger keys and values are refused. */
  readonly bytesMax?: number | undefined;
  /** An answer in the order of the keys ends with the part that exceeds this. */
  readonly pageBytes?: number | undefined;
  readonly waiter?: Waiter;
}

type PinnedRequest = KeysRequest & { readonly revision: number; readonly isKept: true };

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
  waiter?: Waiter,
): BegunRange {
  store.operations.ranges++;
  const { revision } = store;
  const pinned = pin(request, revision);
  if (!isLong(request)) return readAtOnce(store, request, pinned, caller, diskBytesMax, waiter);
  const { count } = accepted(store.range({ ...request, countOnly: true }, caller));
  if (isInKeyOrder(request)) {
    const late = store.reads.newLateValues();
    const part = readPart(store, pinned, limitOf(request), late);
    if (diskBytesMax === SMALL_READ_BYTES && late.bytes > diskBytesMax) {
      late.release();
      throw NEEDS_TURN;
    }
    const arrival = late.arrive(waiter);
    const first = arrival === undefined ? part : later(arrival, () => part);
    return { revision, count, first, request: pinned };
  }
  if (count > SORTED_KEYS_MAX) {
    const advice = `can't sort ${count} keys, at most ${SORTED_KEYS_MAX}: request a smaller range`;
    throw new StoreRefused("invalid-argument", advice);
  }
  return readAtOnce(store, request, pinned, caller, diskBytesMax, waiter);
}

function readAtOnce(
  store: Store,
  request: RangeRequest,
  pinned: PinnedRequest,
  caller: Caller | undefined,
  diskBytesMax: number | undefined,
  waiter: Waiter | undefined,
): BegunRange {
  const { revision } = store;
  const answer = store.reads.range(request, caller, diskBytesMax, waiter);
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

/**
 * Reads a range into memory, and returns a promise only if that takes more than one step. Fails
 * like `streamRange`, or with `NotDone` if the answer is too large.
 */
export function readRange(
  store: Store,
  request: KeysRequest,
  turns: Turns,
  limits: AnswerLimits = {},
): RangeAnswer | Promise<RangeAnswer> {
  if (isLong(request) && isInKeyOrder(request)) {
    const steps = readInOrder(store, request, turns, limits);
    const step = steps.next();
    return step.done === true ? step.value : finish(steps, step.value);
  }
  const { revision, count, first } = beginRange(
    store,
    request,
    OWNER,
    limits.bytesMax,
    limits.waiter,
  );
  const answerOf = ({ kvs, more }: Part): RangeAnswer => ({ revision, count, more, kvs });
  return first instanceof Promise ? first.then(answerOf) : answerOf(first);
}

/**
 * Selects all keys before it reads a value from the disk. So a refusal reads no file, and an answer
 * has no memory for those values while it waits for its turn (cache-11).
 */
function* readInOrder(
  store: Store,
  request: KeysRequest,
  turns: Turns,
  { bytesMax = NO_LIMIT, pageBytes = NO_LIMIT, waiter }: AnswerLimits,
): Generator<Promise<void>, RangeAnswer> {
  store.operations.ranges++;
  const { revision } = store;
  const { count } = accepted(store.range({ ...request, countOnly: true }, OWNER));
  const late = store.reads.newLateValues();
  const kvs: KeyValue[] = [];
  const readFrom = (key: Uint8Array): Part =>
    readPart(store, { ...pin(request, revision), key }, limitOf(request) - kvs.length, late);
  try {
    let part = readFrom(request.key);
    for (let bytes = 0; ; ) {
      for (const kv of part.kvs) {
        kvs.push(kv);
        bytes += kv.key.length + kv.value.length;
      }
      if (bytes > bytesMax) {
        throw new NotDone("too-large", `The answer has more than ${bytesMax} bytes: ask for less`);
      }
      const { next } = part;
      if (next === undefined || bytes > pageBytes) break;
      yield turns.run(() => {
        checkWaiter(waiter);
        part = readFrom(next);
      });
    }
    yield* waitFor(late.arrive(waiter));
    return { revision, count, more: part.more || part.next !== undefined, kvs };
  } finally {
    late.release();
  }
}

async function finish<T>(steps: Generator<Promise<void>, T>, first: Promise<void>): Promise<T> {
  try {
    for (let wait = first; ; ) {
      await wait;
      const step = steps.next();
      if (step.done === true) return step.value;
      wait = step.value;
    }
  } finally {
    steps.return(undefined as T);
  }
}

/** Throws `NotDone` if the caller has given up. */
export function checkWaiter(waiter: Waiter | undefined): void {
  if (waiter?.aborted === true) throw new NotDone("aborted", "Aborted before it was done");
}

function pin(request: KeysRequest, newest: number): PinnedRequest {
  const { revision = 0 } = request;
  return { ...request, revision: revision > 0 ? revision : newest, isKept: true };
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

/** Reads at most `left` keys. If there is another one, `more` is true. */
function readPart(
  store: Store,
  request: PinnedRequest,
  left: number,
  late: LateValues,
  partBytes = PART_BYTES,
): Part {
  const kvs: KeyValue[] = [];
  let bytes = 0;
  let more = false;
  const visit = (kv: KeyValue, copy: () => KeyValue): boolean => {
    if (request.onlyLeased === true && kv.lease <= 0n) return true;
    more = kvs.length === left;
    if (more) return false;
    kvs.push(copy());
    bytes += jsonBytes(kv);
    return bytes < partBytes;
  };
  const { next } = accepted(store.reads.part(request, visit, late));
  return { kvs, more, next: more ? undefined : next };
}

function isLong({ rangeEnd, countOnly }: RangeRequest): boolean {
  return rangeEnd !== undefined && rangeEnd.length > 0 && countOnly !== true;
}

function isInKeyOrder({ sortTarget = "key", sortOrder = "none" }: RangeRequest): boolean {
  return sortTarget === "key" && sortOrder !== "descend";
}

function limitOf({ limit = 0 }: RangeRequest): number {
  return limit > 0 ? limit : NO_LIMIT;
}

function jsonBytes({ key, value }: KeyValue): number {
  return OVERHEAD_BYTES + ((key.length + value.length) * 4) / 3;
}
