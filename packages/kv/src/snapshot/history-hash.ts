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
/** The numbers of a version are laid out here, with 8 bytes each, and hashed like other bytes. */
const NUMBERS = new DataView(new ArrayBuffer(52));
const ROW_BYTES = 40;
const CRC_AT = 48;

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
      NUMBERS.setInt32(CRC_AT, crc, true);
      hash = withBytes(withRow(hash, versions, version, place), NUMBERS, CRC_AT, 4);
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

/** Adds all but the value. With both lengths, no byte can move from the key to the value. */
function withRow(hash: number, versions: Versions, version: number, place: Place): number {
  const { view, start, keyLength, valueLength } = place;
  setNumber(0, versions.modRevision(version));
  setNumber(8, versions.createRevision(version));
  setNumber(16, versions.count(version));
  NUMBERS.setBigInt64(24, versions.lease(version), true);
  NUMBERS.setUint32(32, keyLength, true);
  NUMBERS.setUint32(ROW_BYTES, valueLength, true);
  const withKey = withBytes(withBytes(hash, NUMBERS, 0, ROW_BYTES), view, start, keyLength);
  return withBytes(withKey, NUMBERS, ROW_BYTES, 8);
}

function setNumber(at: number, safeInteger: number): void {
  NUMBERS.setInt32(at, safeInteger | 0, true);
  NUMBERS.setInt32(at + 4, Math.floor(safeInteger / 2 ** 32), true);
}

/**
 * Takes a step for each word, and for each byte that is left. Each step is reversible, so a single
 * change always leads to another hash.
 */
function withBytes(before: number, view: DataView, start: number, length: number): number {
  const end = start + length;
  let hash = before;
  for (let at = start; at < end; ) {
    const isWord = at + 4 <= end;
    hash = Math.imul(hash ^ (isWord ? view.getInt32(at, true) : view.getUint8(at)), 0x01000193);
    // Otherwise, changes of the highest bits would cancel each other out.
    hash ^= hash >>> 15;
    at += isWord ? 4 : 1;
  }
  return hash;
}
