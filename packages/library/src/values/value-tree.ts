/**
 * The bytes by which members compare a value. Its own bytes say which of its objects are identical,
 * and that may differ: the records of a running member can share a constant of the program, while
 * those of a member that has restored a snapshot share a copy of it.
 */

import { decodeValue, encodeUpTo } from "./value-codec.ts";
import { type Purpose, ValueError } from "./value-errors.ts";
import * as format from "./value-format.ts";

const TREE: Purpose = { root: "value", refusal: "", remedy: "", isPlain: true, isTree: true };

/**
 * The bytes that the encoded value would have if it shared no object. Undefined if these exceed
 * `bytesMax` or the limit of the depth: a few shared objects can stand for billions.
 */
export function treeOf(bytes: Uint8Array, bytesMax: number): Uint8Array | undefined {
  if (!hasReference(bytes)) return bytes;
  try {
    return encodeUpTo(bytesMax, decodeValue(bytes), TREE);
  } catch (error) {
    if (error instanceof ValueError) return undefined;
    throw error;
  }
}

/** The bytes must be valid, and have version 1. */
function hasReference(bytes: Uint8Array): boolean {
  for (let at = 1; at < bytes.length; ) {
    const tag = bytes[at++] as number;
    if (tag === format.REFERENCE) return true;
    if (tag < format.WHOLE) {
      at += tag < format.DOUBLE ? 0 : 8;
      continue;
    }
    let count = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 0x80) {
      byte = bytes[at++] ?? 0;
      count += (byte & 0x7f) * scale;
    }
    if (tag > format.WHOLE && tag < format.ARRAY) at += count;
  }
  return false;
}
