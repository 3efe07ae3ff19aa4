/** Reads ranges of keys, sorted and filtered. */

import type { LateValues } from "../cache/late-values.ts";
import { compareBytes, isSingleKey, isWithoutEnd } from "../key-range.ts";
import type { KeyRange, RangeRequest, SortTarget } from "../request.ts";
import type { KeyValue, RangeResponse } from "../response.ts";
import type { Interval } from "../storage/key-order.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { NONE, type Versions } from "../storage/versions.ts";
import type { ResponseBudget } from "./response-budget.ts";
import { sharedCopier } from "./shared-copier.ts";

const NO_BYTES = new Uint8Array(0);
const UNREAD: RangeResponse = { kvs: [], more: false, count: 0 };
/** Keys that are looked at in one call of `readPart`. It takes well below a millisecond. */
const PART_KEYS = 1000;

/** Up to this limit, the keys are sorted while they are read, which is faster. */
const SHORT = 16;
/** Sizes of ranges that get an index by creation. Sorting a larger one would take too long. */
const INDEXED_MIN = 32;
const INDEXED_MAX = 100_000;

/** For a range that isn't a single key. */
export function intervalOf(range: KeyRange): Interval {
  return { from: range.key, end: isWithoutEnd(range) ? undefined : range.rangeEnd };
}

/** Calls `visit` with each key of the range as of `revision`, until it returns false. */
export function visitRange(
  keys: KeySpace,
  range: KeyRange,
  revision: number,
  visit: (version: number) => boolean,
): void {
  if (isSingleKey(range)) {
    const version = keys.find(range.key, revision);
    if (version !== NONE) visit(version);
  } else {
    keys.scan(intervalOf(range), revision, visit);
  }
}

/**
 * Reads the state as of `revision`, which must be readable. Beyond `budget`, it reads nothing.
 * Values on disk need a budget. `sorted` are the versions if they have been selected already.
 */
export function readRange(
  keys: KeySpace,
  request: RangeRequest,
  revision: number,
  budget?: ResponseBudget,
  sorted?: readonly number[],
): RangeResponse {
  if (budget?.isExceeded === true) return UNREAD;
  if (isSingleKey(request)) return readKey(keys, request, revision, budget);
  const { countOnly, keysOnly, limit = 0 } = request;
  const count = keys.count(intervalOf(request), revision);
  if (count === 0 || countOnly === true) return { kvs: [], more: false, count };
  const found = sorted ?? select(keys, request, revision, count);
  const more = limit > 0 && found.length > limit;
  const wanted = more ? found.slice(0, limit) : found;
  if (budget && !wanted.every((at) => budget.take(keys.versions, at, keysOnly))) return UNREAD;
  const copy = sharedCopier(2 * wanted.length);
  const late = budget?.late;
  const kvs = wanted.map((at) => keyValueOf(keys.versions, at, keysOnly === true, late, copy));
  return { kvs, more, count };
}

/**
 * Calls `visit` with some keys of a range that isn't a single key, until it returns false. Returns
 * the key from which to go on.
 */
export function readPart(
  keys: KeySpace,
  request: RangeRequest,
  revision: number,
  visit: (version: number) => boolean,
): Uint8Array | undefined {
  const { versions } = keys;
  const filtered = hasFilter(request)
    ? (version: number): boolean => !passes(versions, version, request) || visit(version)
    : visit;
  return keys.scanPart(intervalOf(request), revision, PART_KEYS, filtered);
}

function readKey(
  keys: KeySpace,
  request: RangeRequest,
  revision: number,
  budget?: ResponseBudget,
): RangeResponse {
  const { versions } = keys;
  const version = keys.find(request.key, revision);
  if (version === NONE) return { kvs: [], more: false, count: 0 };
  const isWanted = request.countOnly !== true && passes(versions, version, request);
  if (isWanted && budget?.take(versions, version, request.keysOnly) === false) return UNREAD;
  const kvs = isWanted
    ? [keyValueOf(versions, version, request.keysOnly === true, budget?.late)]
    : [];
  return { kvs, more: false, count: 1 };
}

/** A copy of a version, which stays valid. A value on disk needs `late`. */
export function keyValueOf(
  versions: Versions,
  version: number,
  keyOnly = false,
  late?: LateValues,
  copy: (bytes: Uint8Array) => Uint8Array = copyAlone,
): KeyValue {
  const isLate = late !== undefined && !keyOnly && versions.isOnDisk(version);
  const kv = {
    key: copy(versions.key(version)),
    createRevision: versions.createRevision(version),
    modRevision: versions.modRevision(version),
    version: versions.count(version),
    value: keyOnly || isLate ? NO_BYTES : copy(versions.value(version)),
    lease: versions.lease(version),
  };
  if (isLate) late.deliverTo(kv, versions, version);
  return kv;
}

function copyAlone(bytes: Uint8Array): Uint8Array {
  return bytes.slice();
}

/** The versions to return, of `count` in the range. Beyond the limit, at least one too many. */
export function select(
  keys: KeySpace,
  request: RangeRequest,
  revision: number,
  count: number,
): readonly number[] {
  const { sortOrder = "none", sortTarget = "key", limit = 0 } = request;
  const isIndexed =
    sortTarget === "create" && limit > 0 && count >= INDEXED_MIN && count <= INDEXED_MAX;
  const indexed = isIndexed ? selectByCreation(keys, request, revision) : undefined;
  if (indexed !== undefined) return indexed;
  const isSorted = sortTarget === "key" && sortOrder !== "descend";
  const isShort = !isSorted && limit > 0 && limit <= SHORT;
  const enough = isSorted && limit > 0 ? limit + 1 : Number.POSITIVE_INFINITY;
  const sign = sortOrder === "descend" ? -1 : 1;
  const order = (a: number, b: number): number =>
    sign * difference(keys.versions, a, b, sortTarget);
  const found: number[] = [];
  visitRange(keys, request, revision, (version) => {
    if (!passes(keys.versions, version, request)) return true;
    if (isShort) insert(found, version, order, limit + 1);
    else found.push(version);
    return found.length < enough;
  });
  return isSorted || isShort ? found : found.sort(order);
}

/** Like `select`, without a scan. Undefined if there is no index for the revision. */
function selectByCreation(
  keys: KeySpace,
  request: RangeRequest,
  revision: number,
): readonly number[] | undefined {
  const { versions } = keys;
  const { limit = 0, minCreateRevision: min = 0, maxCreateRevision } = request;
  const isNewestFirst = request.sortOrder === "descend";
  const wanted = { revision, min, max: maxCreateRevision || revision, isNewestFirst };
  const found = new Set<number>();
  let last = 0;
  const hasIndex = keys.byCreation.visit(intervalOf(request), wanted, (version) => {
    const created = versions.createRevision(version);
    // All keys of the last revision are needed, because their order is that of the keys.
    if (found.size > limit && created !== last) return false;
    last = created;
    if (passes(versions, version, request)) found.add(version);
    return true;
  });
  if (!hasIndex) return undefined;
  const sign = isNewestFirst ? -1 : 1;
  return [...found].sort(
    (a, b) => sign * difference(versions, a, b, "create") || difference(versions, a, b, "key"),
  );
}

/** Keeps the first `length` versions in their order. Equal ones stay in the order of arrival. */
function insert(
  sorted: number[],
  version: number,
  order: (a: number, b: number) => number,
  length: number,
): void {
  let at = sorted.length;
  while (at > 0 && order(version, sorted[at - 1] as number) < 0) at--;
  if (at === length) return;
  sorted.splice(at, 0, version);
  if (sorted.length > length) sorted.pop();
}

export function passes(versions: Versions, version: number, request: RangeRequest): boolean {
  if (!hasFilter(request)) return true;
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return (
    isBetween(versions.modRevision(version), minModRevision, maxModRevision) &&
    isBetween(versions.createRevision(version), minCreateRevision, maxCreateRevision)
  );
}

function hasFilter(request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  return Boolean(minModRevision || maxModRevision || minCreateRevision || maxCreateRevision);
}

/** A limit of 0 is none. */
function isBetween(revision: number, min = 0, max = 0): boolean {
  return (min === 0 || revision >= min) && (max === 0 || revision <= max);
}

function difference(versions: Versions, a: number, b: number, target: SortTarget): number {
  switch (target) {
    case "version":
      return versions.count(a) - versions.count(b);
    case "create":
      return versions.createRevision(a) - versions.createRevision(b);
    case "mod":
      return versions.modRevision(a) - versions.modRevision(b);
    case "value":
      return compareBytes(versions.value(a), versions.value(b));
    default:
      return compareBytes(versions.key(a), versions.key(b));
  }
}
