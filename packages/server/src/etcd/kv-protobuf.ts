/** Long lists of keys as protobuf. Fields may follow each other in any parts, so none is joined. */

import type { KeyValue } from "@holdfast/kv";
import { RANGE_RESPONSE } from "@holdfast/kv/internal";
import type { Paced, SizeLimit } from "@holdfast/member/internal";
import type { LongMessage } from "../rpc/method.ts";
import type { RangeReply } from "./kv-json.ts";

/** A part of a long message ends with the item that exceeds this. */
export const PART_BYTES: number = 64 << 10;

/** Clients accept 2 GiB, and the other fields need a little. */
export const RANGE_LIMIT: SizeLimit = { bytesMax: 2 ** 31 - 1024, sizeOf: pairBytes };

/** `bytes` must have been measured with `RANGE_LIMIT`. */
export function encodeRange(reply: RangeReply): Uint8Array | LongMessage {
  const { header, kvs, more, count, bytes } = reply;
  const kind = "range";
  if (bytes <= PART_BYTES && Array.isArray(kvs))
    return RANGE_RESPONSE.encode({ kind, header, kvs, more, count });
  const rest = RANGE_RESPONSE.encode({ kind, header, kvs: [], more, count });
  function* parts(): Paced<Uint8Array> {
    yield rest;
    for (const group of groupsOf(kvs, pairBytes, PART_BYTES)) {
      if (group instanceof Promise) yield group;
      else yield RANGE_RESPONSE.encode({ kind, kvs: group, more: false, count: 0 });
    }
  }
  // A sorted range was read as a whole. Otherwise, the first part and the current one are kept.
  const heldBytes = Array.isArray(kvs) ? bytes : 2 * PART_BYTES;
  return { length: rest.length + bytes, heldBytes, parts: parts() };
}

/** Each group has at most `bytesMax`, or a single item. Waits are passed on. */
export function* groupsOf<T>(
  items: Paced<T>,
  sizeOf: (item: T) => number,
  bytesMax: number,
): Paced<T[]> {
  let group: T[] = [];
  let bytes = 0;
  for (const item of items) {
    if (item instanceof Promise) {
      yield item;
      continue;
    }
    const size = sizeOf(item);
    if (bytes + size > bytesMax && group.length > 0) {
      yield group;
      group = [];
      bytes = 0;
    }
    group.push(item);
    bytes += size;
  }
  yield group;
}

/** Exactly what a pair takes as a field of a message. */
export function pairBytes(kv: KeyValue): number {
  const { key, createRevision, modRevision, version, value, lease } = kv;
  const numbers = numberBytes(createRevision) + numberBytes(modRevision) + numberBytes(version);
  const leaseBytes =
    lease === 0n ? 0 : 1 + Math.ceil(BigInt.asUintN(64, lease).toString(2).length / 7);
  return spanBytes(spanBytes(key.length) + numbers + spanBytes(value.length) + leaseBytes);
}

/** What a field of this length takes, with a tag of one byte. An empty one is left out. */
export function spanBytes(length: number): number {
  return numberBytes(length) + length;
}

function numberBytes(value: number): number {
  let bytes = value === 0 ? 0 : 2;
  for (let limit = 128; value >= limit; limit *= 128) bytes++;
  return bytes;
}
