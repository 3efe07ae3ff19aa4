/** Encodes the short lists that calls, results and packets are, without walking them. */

import { encodeUpTo } from "./value-codec.ts";
import type { Purpose } from "./value-errors.ts";
import { ARRAY, BYTES } from "./value-format.ts";
import { ValueWriter } from "./value-writer.ts";

/** Longer items go through the walker, which can stop at the size limit. */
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
  try {
    if (isFlat(list)) return encodeFlat(bytesMax, list, purpose);
  } catch {
    // An item only pretends to be bytes. The walker throws the proper `ValueError`.
  }
  return encodeUpTo(bytesMax, list, purpose);
}

function encodeFlat(
  bytesMax: number,
  list: readonly unknown[],
  purpose: Purpose,
): Uint8Array | undefined {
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
  let objects = 0;
  for (const item of list) {
    if (!isShortPrimitive(item) && (++objects > 1 || !isShortBytes(item))) return false;
  }
  return true;
}

function isShortPrimitive(item: unknown): boolean {
  if (typeof item === "string") return item.length <= FLAT_LENGTH_MAX;
  return typeof item === "number" || typeof item === "boolean" || item === undefined;
}

function isShortBytes(item: unknown): boolean {
  if (!ArrayBuffer.isView(item) || Object.getPrototypeOf(item) !== Uint8Array.prototype)
    return false;
  const { length } = item as Uint8Array;
  return length > 0 && length <= FLAT_LENGTH_MAX;
}
