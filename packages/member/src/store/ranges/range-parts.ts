/**
 * Reads a range in parts, all as of one revision, so that other work gets a turn between them.
 * `streamed-range.ts` and `whole-range.ts` make answers of the parts.
 */

import type {
  Caller,
  KeyValue,
  LateValues,
  OversizedResponse,
  RangeRequest,
  RangeResponse,
  Store,
  Waiter,
} from "@holdfast/kv";
import type { KeysRequest } from "@holdfast/library";
import { NotDone } from "@holdfast/library";
import { rejectUnreadable } from "../../state/disk-values.ts";
import { accepted, StoreRefused } from "../store-refused.ts";
import { SMALL_READ_BYTES } from "./large-reads.ts";

/** A part ends with the key that exceeds this. */
export const PART_BYTES: number = 64 * 1024;

/** Maximum JSON around the key and value of a pair. */
const OVERHEAD_BYTES = 160;

/** To sort more keys by something else than themselves would stop the server for too long. */
const SORTED_KEYS_MAX = 100_000;

export const NO_LIMIT: number = Number.POSITIVE_INFINITY;

/** A range that has been read up to `next`, or completely. */
export interface Part {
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

export type PinnedRequest = KeysRequest & { readonly revision: number; readonly isKept: true };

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

export function tooLarge(bytesMax: number): StoreRefused {
  const advice = `the response would exceed ${bytesMax} bytes: use limit or range_end to request less`;
  return new StoreRefused("invalid-argument", advice);
}

/** Throws `NotDone` if the caller has given up. */
export function checkWaiter(waiter: Waiter | undefined): void {
  if (waiter?.aborted === true) throw new NotDone("aborted", "Aborted before it was done");
}

export function pin(request: KeysRequest, newest: number): PinnedRequest {
  const { revision = 0 } = request;
  return { ...request, revision: revision > 0 ? revision : newest, isKept: true };
}

/** Reads at most `left` keys. If there is another one, `more` is true. */
export function readPart(
  store: Store,
  request: PinnedRequest,
  left: number,
  late: LateValues,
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
    return bytes < PART_BYTES;
  };
  const { next } = accepted(store.reads.part(request, visit, late));
  return { kvs, more, next: more ? undefined : next };
}

export function isLong({ rangeEnd, countOnly }: RangeRequest): boolean {
  return rangeEnd !== undefined && rangeEnd.length > 0 && countOnly !== true;
}

export function isInKeyOrder({ sortTarget = "key", sortOrder = "none" }: RangeRequest): boolean {
  return sortTarget === "key" && sortOrder !== "descend";
}

export function limitOf({ limit = 0 }: RangeRequest): number {
  return limit > 0 ? limit : NO_LIMIT;
}

export function jsonBytes({ key, value }: KeyValue): number {
  return OVERHEAD_BYTES + ((key.length + value.length) * 4) / 3;
}
