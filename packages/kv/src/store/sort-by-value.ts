/** Ranges that are sorted by their values, some of which may be on disk. */

import { type Steps, visitValues } from "../cache/late-values.ts";
import { compareBytes, isSingleKey } from "../key-range.ts";
import type { RangeRequest } from "../request.ts";
import type { RangeResponse } from "../response.ts";
import type { KeySpace } from "../storage/key-space.ts";
import { passes, readRange, visitRange } from "./read-range.ts";
import type { ResponseBudget } from "./response-budget.ts";

/** Candidates beyond the limit are dropped whenever this many bytes have been added. */
const SURPLUS_BYTES = 4 << 20;

interface Candidate {
  readonly version: number;
  readonly value: Uint8Array;
}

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
  const { limit = 0 } = request;
  const sign = request.sortOrder === "descend" ? -1 : 1;
  let best: Candidate[] = [];
  let addedBytes = 0;
  /** The sort is stable, so equal values stay in the order of their keys. */
  const prune = (): boolean => {
    best.sort((a, b) => sign * compareBytes(a.value, b.value));
    if (limit > 0) best = best.slice(0, limit + 1);
    addedBytes = 0;
    return budget.allows(best.reduce((sum, { value }) => sum + value.length, 0));
  };
  yield* visitValues(keys, all, (value, version) => {
    best.push({ version, value });
    addedBytes += value.length;
    return addedBytes < SURPLUS_BYTES || prune();
  });
  prune();
  return best.map(({ version }) => version);
}
