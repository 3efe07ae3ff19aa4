/** Ranges of the naive store. */

import type { KeyRange, KeyValue, RangeRequest, RangeResponse, SortTarget } from "@holdfast/kv";

/** Answers a request from `all` keys, which are in order. */
export function rangeOf(all: readonly KeyValue[], request: RangeRequest): RangeResponse {
  const inRange = all.filter(({ key }) => isIn(request, key));
  if (request.countOnly === true) return { kvs: [], more: false, count: inRange.length };
  const sorted = sort(
    inRange.filter((kv) => passes(kv, request)),
    request,
  );
  const { limit = 0, keysOnly } = request;
  const kvs = limit > 0 ? sorted.slice(0, limit) : sorted;
  return {
    kvs: keysOnly === true ? kvs.map((kv) => ({ ...kv, value: new Uint8Array() })) : kvs,
    more: kvs.length < sorted.length,
    count: inRange.length,
  };
}

export function isIn({ key: from, rangeEnd: end }: KeyRange, key: Uint8Array): boolean {
  if (end === undefined || end.length === 0) return Buffer.compare(key, from) === 0;
  const isEndless = Buffer.compare(end, Buffer.of(0)) === 0;
  return Buffer.compare(key, from) >= 0 && (isEndless || Buffer.compare(key, end) < 0);
}

function passes({ modRevision, createRevision }: KeyValue, request: RangeRequest): boolean {
  return (
    modRevision >= (request.minModRevision || modRevision) &&
    modRevision <= (request.maxModRevision || modRevision) &&
    createRevision >= (request.minCreateRevision || createRevision) &&
    createRevision <= (request.maxCreateRevision || createRevision)
  );
}

/** Equal ones stay in the order of their keys. */
function sort(kvs: readonly KeyValue[], request: RangeRequest): readonly KeyValue[] {
  const { sortOrder = "none", sortTarget = "key" } = request;
  const sign = sortOrder === "descend" ? -1 : 1;
  return kvs.toSorted((a, b) => sign * difference(a, b, sortTarget));
}

function difference(a: KeyValue, b: KeyValue, target: SortTarget): number {
  switch (target) {
    case "key":
    case "unknown":
      return Buffer.compare(a.key, b.key);
    case "version":
      return a.version - b.version;
    case "create":
      return a.createRevision - b.createRevision;
    case "mod":
      return a.modRevision - b.modRevision;
    case "value":
      return Buffer.compare(a.value, b.value);
  }
}
