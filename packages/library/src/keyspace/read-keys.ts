/** Reads any number of keys, in pages that fit into messages. */

import type { KeyRange, KeyValue, RangeRequest } from "@holdfast/kv";
import { compareBytes, isWithoutEnd, keyAfter, memoryOfPairs } from "@holdfast/kv";
import { NotDone, Refused } from "../errors.ts";
import type { KeysRequest, RangeAnswer, StorePort } from "../store-port.ts";
import type { CallOptions } from "../waiting/deadline.ts";
import type { ReadMemory } from "./read-memory.ts";

/** Keys that are read at a time. More would block the event loop, or exceed a message. */
const PAGE_KEYS = 10_000;
/** The next page has about this size, if its values are like those of the last one. */
const PAGE_BYTES = 1 << 20;
/** A read begins again this often if its revision is compacted before the last page. */
const RESTARTS_MAX = 10;

/** Reads keys, with the limits of the call. */
export type Read = (request: KeysRequest) => Promise<RangeAnswer>;

/** The keys that are read now, and those that follow after a gap. */
type Ranges = readonly [range: KeysRequest, rest: KeysRequest | undefined];

interface Found {
  readonly kvs: readonly KeyValue[];
  readonly revision: number;
}

/** Which keys of a range to read. */
export interface Selection {
  /** Default and 0: all. */
  readonly limit?: number;
  /** Other keys don't count for the limit. */
  readonly isWanted?: (kv: KeyValue) => boolean;
  /** Keys that are known to be unwanted. They aren't fetched if the range has all of them. */
  readonly skip?: KeyRange;
  /** Default 10,000. */
  readonly firstPageKeys?: number;
  /** Bounds the keys that are kept between two pages. Default: no limit. */
  readonly memory?: ReadMemory | undefined;
}

/**
 * The keys in order, all as of `revision`, which is that of the store when they were asked for.
 * The time limit is for all pages if `limits` is a `Deadline`, and otherwise for each. Rejects like
 * `StorePort.range`.
 */
export async function readKeys(
  store: StorePort,
  keys: KeyRange & Pick<KeysRequest, "onlyLeased" | "orLocal" | "keysOnly">,
  limits: CallOptions,
  selection: Selection = {},
): Promise<Found> {
  const read = (keep?: (bytes: number) => void) => readPages(store, keys, limits, selection, keep);
  for (let restarts = 0; restarts <= RESTARTS_MAX; restarts++) {
    const found = await (selection.memory?.during(read) ?? read());
    if (found !== "compacted") return found;
    checkTime(limits);
  }
  throw new NotDone("compacted", "The keys were compacted while they were read: try again");
}

async function readPages(
  store: StorePort,
  keys: KeysRequest,
  limits: CallOptions,
  selection: Selection,
  keep: ((bytes: number) => void) | undefined,
): Promise<Found | "compacted"> {
  const { limit = 0, isWanted = () => true, firstPageKeys = PAGE_KEYS } = selection;
  const wanted = limit > 0 ? limit : Number.POSITIVE_INFINITY;
  const readPage: Read = (request) => store.range(request, limits);
  const kvs: KeyValue[] = [];
  let [range, rest] = around(keys, selection.skip);
  let pageKeys = firstPageKeys;
  let read = 0;
  for (let revision = 0; ; checkTime(limits)) {
    // Pages grow with the keys that were left out.
    const pageLimit = Math.min(wanted - kvs.length + (read - kvs.length), pageKeys);
    const page = await pageOf(readPage, { ...range, revision, limit: pageLimit });
    if (page === "compacted") return page;
    revision ||= page.revision;
    read += page.kvs.length;
    const added = page.kvs.filter(isWanted).slice(0, wanted - kvs.length);
    // Not as arguments: there may be too many for a call.
    for (const kv of added) kvs.push(kv);
    const next = rangesAfter(page, range, rest);
    if (next === undefined || kvs.length >= wanted) return { kvs, revision };
    [range, rest] = next;
    if (!page.more) continue;
    keep?.(memoryOfPairs(added));
    pageKeys = pageKeysAfter(page.kvs);
  }
}

/** What is left to read after a page of `range`. Undefined if nothing is. */
function rangesAfter({ kvs, more }: RangeAnswer, ...[range, rest]: Ranges): Ranges | undefined {
  const last = kvs.at(-1);
  if (more && last !== undefined) return [{ ...range, key: keyAfter(last.key) }, rest];
  return rest && [rest, undefined];
}

/** The keys before and after `skip`, or only `keys` if `skip` isn't inside of them. */
function around(keys: KeysRequest, skip: KeyRange | undefined): Ranges {
  const { key, rangeEnd = key } = keys;
  if (skip?.rangeEnd === undefined || compareBytes(key, skip.key) >= 0) return [keys, undefined];
  if (!isWithoutEnd(keys) && compareBytes(rangeEnd, skip.rangeEnd) <= 0) return [keys, undefined];
  return [
    { ...keys, rangeEnd: skip.key },
    { ...keys, key: skip.rangeEnd },
  ];
}

function pageKeysAfter(kvs: readonly KeyValue[]): number {
  const bytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  return Math.min(PAGE_KEYS, Math.ceil((PAGE_BYTES * kvs.length) / bytes));
}

/** Resolves with `compacted` if the store has forgotten the revision of the pages before. */
export async function pageOf(
  read: Read,
  request: RangeRequest & { readonly revision: number },
): Promise<RangeAnswer | "compacted"> {
  try {
    return await read({ isPage: true, ...request });
  } catch (error) {
    if (error instanceof Refused && request.revision > 0) return "compacted";
    throw error;
  }
}

export function isTooLarge(error: unknown): boolean {
  return error instanceof NotDone && error.reason === "too-large";
}

function checkTime({ timeoutMs }: CallOptions): void {
  if (timeoutMs !== 0) return;
  throw new NotDone("no-answer", "The keys weren't read in time: ask for fewer, or wait longer");
}
