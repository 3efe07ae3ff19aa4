/**
 * A hash of all keys with their history, by which members find out whether their data is the same.
 * It isn't etcd's, which depends on its storage format.
 */

import { type Steps, visitValues } from "../cache/late-values.ts";
import type { Crc32 } from "../packs/pack-files.ts";
import type { KeySpace } from "../storage/key-space.ts";
import type { Place } from "../storage/slabs.ts";
import type { Versions } from "../storage/versions.ts";
import { type Span, visitHistory } from "./visit-history.ts";

/** Bytes that are hashed before a pause. It takes about a millisecond. */
const PART_BYTES = 1 << 19;

/**
 * Returns a number of 32 bits. Commands may be applied during its pauses. With `crc32`, it is
 * another hash, which has the checksum of each value in its place, and so reads no file.
 */
export function* hashHistory(keys: KeySpace, span: Span, crc32?: Crc32): Steps<number> {
  const { versions } = keys;
  let hash = 0x811c9dc5 | 0;
  let bytes = 0;
  /** The versions of this part from the first one on whose value has to be read. */
  let waiting: number[] = [];
  const visit = (version: number): boolean => {
    const place = versions.place(version);
    const { view, start, keyLength, valueLength } = place;
    const isOnDisk = versions.isOnDisk(version);
    if (crc32 !== undefined) {
      // That of a value in memory is computed each time, so that a flipped bit there shows.
      const crc = isOnDisk ? versions.checksumOnDisk(version) : crc32(versions.value(version));
      hash = withWord(withNumber(withRow(hash, versions, version, place), valueLength), crc);
    } else if (isOnDisk || waiting.length > 0) waiting.push(version);
    else {
      hash = withRow(hash, versions, version, place);
      hash = withBytes(hash, view, start + keyLength, valueLength);
    }
    bytes += isOnDisk && crc32 !== undefined ? keyLength : keyLength + valueLength;
    return bytes < PART_BYTES;
  };
  const visitRead = (value: Uint8Array, version: number): boolean => {
    hash = withRow(hash, versions, version, versions.place(version));
    hash = withBytes(hash, new DataView(value.buffer), 0, value.length);
    return true;
  };
  const release = keys.hold();
  try {
    for (const _ of visitHistory(keys, span, visit)) {
      yield* visitValues(keys, waiting, visitRead);
      [bytes, waiting] = [0, []];
      yield;
    }
  } finally {
    release();
  }
  return hash >>> 0;
}

/** Adds all but the value. */
function withRow(hash: number, versions: Versions, version: number, place: Place): number {
  const { view, start, keyLength } = place;
  let next = withNumber(hash, versions.modRevision(version));
  next = withNumber(next, versions.createRevision(version));
  next = withNumber(next, versions.count(version));
  next = withLease(next, versions.lease(version));
  return withBytes(next, view, start, keyLength);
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
