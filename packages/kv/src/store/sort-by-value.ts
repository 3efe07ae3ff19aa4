/**
 * Ranges that are sorted by their values, some of which may be on disk. The sort has only a few
 * values in memory at a time, so it never gives up a response that another member keeps (cache-4).
 */

import { type Steps, visitValues } from "../cache/late-values.ts";
import { compareBytes, isSingleKey } from "../key-range.ts";
import type { RangeRequest } from "../request.ts";
import type { RangeResponse } from "../response.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { passes, readRange, visitRange } from "./read-range.ts";
import type { ResponseBudget } from "./response-budget.ts";

/** Values are sorted in memory up to this size in all. */
const SORTED_BYTES_MAX = 4 << 20;

/** Like `readRange`, but it waits for the values that decide the order. */
export function* readAnyRange(
  keys: KeySpace,
  request: RangeRequest,
  revision: number,
  budget: ResponseBudget,
): Steps<RangeResponse> {
  const isSimple = request.sortTarget !== "value" || request.countOnly === true;
  const mayWait = !isSimple && !isSingleKey(request) && keys.versions.addresses.bytes > 0;
  const sorted = mayWait ? yield* sortedByValue(keys, request, revision, budget) : undefined;
  return readRange(keys, request, revision, budget, sorted);
}

/** If there are more versions than the limit, returns at least one too many. */
function* sortedByValue(
  keys: KeySpace,
  request: RangeRequest,
  revision: number,
  budget: ResponseBudget,
): Steps<readonly number[]> {
  const all: number[] = [];
  visitRange(keys, request, revision, (version) => {
    if (passes(keys.versions, version, request)) all.push(version);
    return true;
  });
  const { limit = 0, keysOnly } = request;
  const isWhole = keysOnly !== true && (limit <= 0 || limit >= all.length);
  if (!budget.allowsSort(valueBytesOf(keys, all), isWhole)) return all;
  const sign = request.sortOrder === "descend" ? -1 : 1;
  const sorted: number[] = [];
  // A quicksort: the groups that are left, the first one last. Equal values keep their order.
  const groups: Group[] = [{ versions: all, isSorted: false }];
  for (let group = groups.pop(); group !== undefined; group = groups.pop()) {
    if (group.isSorted) for (const version of group.versions) sorted.push(version);
    else groups.push(...(yield* split(keys, group.versions, sign)).toReversed());
    if (limit > 0 && sorted.length > limit) break;
  }
  return sorted;
}

interface Group {
  readonly versions: readonly number[];
  readonly isSorted: boolean;
}

/** Sorts a small group. A large one is split at the value in its middle. */
function* split(keys: KeySpace, all: readonly number[], sign: number): Steps<readonly Group[]> {
  const isSmall = valueBytesOf(keys, all) <= SORTED_BYTES_MAX;
  const read: { readonly value: Uint8Array; readonly version: number }[] = [];
  const middle = all.length >>> 1;
  const first = isSmall ? all : all.slice(middle, middle + 1);
  yield* visitValues(keys, first, (value, version) => read.push({ value, version }) > 0);
  const pivot = read[0]?.value;
  if (isSmall || pivot === undefined) {
    read.sort((a, b) => sign * compareBytes(a.value, b.value));
    return [{ versions: read.map(({ version }) => version), isSorted: true }];
  }
  const [before, equal, after]: [number[], number[], number[]] = [[], [], []];
  yield* visitValues(keys, all, (value, version) => {
    const order = sign * compareBytes(value, pivot);
    if (order === 0) return equal.push(version) > 0;
    return (order < 0 ? before : after).push(version) > 0;
  });
  return [before, equal, after].map((versions) => ({ versions, isSorted: versions === equal }));
}

function valueBytesOf({ versions }: KeySpace, all: readonly number[]): number {
  return all.reduce((sum, version) => sum + versions.valueLength(version), 0);
}
