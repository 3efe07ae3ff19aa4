/** Encodes the short lists that calls, results and packets are, without walking them. */

import { encodeUpTo } from "./value-codec.ts";
import type { Purpose } from "./value-errors.ts";
import { ARRAY, BYTES } from "./value-format.ts";
import { ValueWriter } from "./value-writer.ts";

/** Longer items are worth the walker, which stops at the limit. */
const FLAT_LENGTH_MAX = 4096;

/** The bytes of `encodeValue`, for a list that has neither holes nor named properties. */
export function encodeList(list: readonly unknown[], purpose: Purpose): Uint8Array {
  return encodeListUpTo(Number.POSITIVE_INFINITY, list, purpose) as Uint8Array;
}

/** Undefined beyond `bytesMax`. */
export function encodeListUpTo(
  bytesMax: number,
  list: readonly unknown[],
  purpose: Purpose,
): Uint8Array | undefined {
  if (!isFlat(list)) return encodeUpTo(bytesMax, list, purpose);
  const writer = new ValueWriter(purpose);
  writer.head(ARRAY, list.length);
  for (const item of list) {
    if (item instanceof Uint8Array) writer.head(BYTES, item);
    else writer.leaf(item);
  }
  const bytes = writer.size > bytesMax ? undefined : writer.takePooled();
  writer.release();
  return bytes;
}

/** Short primitives, and bytes at most once: the same object again would be a reference. */
function isFlat(list: readonly unknown[]): boolean {
  let hasBytes = false;
  for (const item of list) {
    if (typeof item === "number" || typeof item === "boolean" || item === undefined) continue;
    if (typeof item === "string" ? item.length > FLAT_LENGTH_MAX : hasBytes) return false;
    if (typeof item === "string") continue;
    if (!isShortBytes(item)) return false;
    hasBytes = true;
  }
  return true;
}

function isShortBytes(item: unknown): boolean {
  if (!ArrayBuffer.isView(item) || Object.getPrototypeOf(item) !== Uint8Array.prototype)
    return false;
  return item.byteLength > 0 && item.byteLength <= FLAT_LENGTH_MAX;
}
