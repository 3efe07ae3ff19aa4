/**
 * A hash of all keys with their history, by which members find out whether their data is the same.
 * It isn't etcd's, which depends on its storage format.
 */

import type { KeySpace } from "../storage/key-space.ts";
import { type Span, visitHistory } from "./visit-history.ts";

/** Bytes that are hashed before a pause. It takes about a millisecond. */
const PART_BYTES = 1 << 19;

/** Returns a number of 32 bits. Pauses with each `yield`; commands may be applied meanwhile. */
export function* hashHistory(keys: KeySpace, span: Span): Generator<undefined, number> {
  const { versions } = keys;
  let hash = 0x811c9dc5 | 0;
  let bytes = 0;
  const visit = (version: number): boolean => {
    const { view, start, keyLength, valueLength } = versions.place(version);
    let next = withNumber(hash, versions.modRevision(version));
    next = withNumber(next, versions.createRevision(version));
    next = withNumber(next, versions.count(version));
    next = withLease(next, versions.lease(version));
    next = withBytes(next, view, start, keyLength);
    hash = withBytes(next, view, start + keyLength, valueLength);
    bytes += keyLength + valueLength;
    return bytes < PART_BYTES;
  };
  const release = keys.hold();
  try {
    for (const _ of visitHistory(keys, span, visit)) {
      bytes = 0;
      yield;
    }
  } finally {
    release();
  }
  return hash >>> 0;
}

/** Adds the length too, so that no byte can move from the key to the value. */
function withBytes(before: number, view: DataView, start: number, length: number): number {
  const end = start + length;
  let hash = withNumber(before, length);
  let at = start;
  for (; at + 4 <= end; at += 4) hash = withWord(hash, view.getInt32(at, true));
  for (; at < end; at++) hash = withWord(hash, view.getUint8(at));
  return hash;
}

/** Adds a safe integer. */
function withNumber(hash: number, value: number): number {
  return withWord(withWord(hash, value | 0), Math.floor(value / 2 ** 32));
}

function withLease(hash: number, id: bigint): number {
  // Most keys have none, and arithmetic with bigints allocates.
  if (id === 0n) return withNumber(hash, 0);
  return withWord(withWord(hash, Number(BigInt.asIntN(32, id))), Number(id >> 32n));
}

/** Each step is reversible, so a single change always leads to another hash. */
function withWord(hash: number, word: number): number {
  const mixed = Math.imul(hash ^ word, 0x01000193);
  // Otherwise, changes of the highest bits would cancel each other out.
  return mixed ^ (mixed >>> 15);
}
