/** Compares the current keys of two key spaces that should have been equal. */

import { compareBytes } from "../key-range.ts";
import type { KeySpace } from "./key-space.ts";
import { NONE } from "./versions.ts";

/** The keys that are looked at between two pauses. It takes about a millisecond. */
const KEYS_PER_PART = 1000;
const BYTES_PER_PART = 1 << 18;
const LATEST = Number.POSITIVE_INFINITY;

/**
 * Calls `visit` with each key that only one of the two has, or that has another value, lease or
 * revision in each. The bytes of the key are valid only during that call. Pauses with each `yield`.
 * No command may be applied to either key space meanwhile.
 */
export function* visitDifferingKeys(
  one: KeySpace,
  other: KeySpace,
  visit: (key: Uint8Array) => void,
): Generator<undefined, void> {
  yield* visitKeys(one, (key, version) => {
    const twin = other.find(key);
    if (twin === NONE || !areAlike(one, version, other, twin)) visit(key);
  });
  yield* visitKeys(other, (key) => {
    if (one.find(key) === NONE) visit(key);
  });
}

function* visitKeys(
  keys: KeySpace,
  visit: (key: Uint8Array, version: number) => void,
): Generator<undefined, void> {
  const { versions } = keys;
  for (let from: Uint8Array | undefined = Uint8Array.of(0); from !== undefined; ) {
    let bytes = 0;
    from = keys.scanPart({ from, end: undefined }, LATEST, KEYS_PER_PART, (version) => {
      visit(versions.key(version), version);
      bytes += versions.valueLength(version);
      return bytes < BYTES_PER_PART;
    });
    yield;
  }
}

/** A value that is on disk counts only by its length, as a read could take long, or fail. */
function areAlike(
  { versions: one }: KeySpace,
  version: number,
  { versions: other }: KeySpace,
  twin: number,
): boolean {
  const hasSameFields =
    one.modRevision(version) === other.modRevision(twin) &&
    one.createRevision(version) === other.createRevision(twin) &&
    one.lease(version) === other.lease(twin) &&
    one.valueLength(version) === other.valueLength(twin);
  if (!hasSameFields || one.isOnDisk(version) || other.isOnDisk(twin)) return hasSameFields;
  return compareBytes(one.value(version), other.value(twin)) === 0;
}
