/**
 * Decodes a short list of constants, counts, texts and bytes, which is what most calls, results and
 * packets are. Such a list needs no tables of objects and names, and no stack.
 */

import { latin1Name } from "./value-bytes.ts";
import { ARRAY, BYTES, CONSTANTS, DOUBLE, FORMAT_BYTE, TEXT, WHOLE } from "./value-format.ts";

/** The next byte to read. A list is read without a pause, so all lists can share this. */
let at = 0;

/** Undefined for any other value and for damaged bytes: `ValueReader` judges those. */
export function readFlatList(bytes: Uint8Array): unknown[] | undefined {
  const length = bytes[2] ?? 0;
  if (bytes[0] !== FORMAT_BYTE || bytes[1] !== ARRAY || length >= 0x80) return undefined;
  const list: unknown[] = [];
  for (at = 3; list.length < length && at < bytes.length; ) {
    const tag = bytes[at++] as number;
    const item = tag < DOUBLE ? CONSTANTS[tag] : readCounted(bytes, tag);
    if (item === undefined && tag >= DOUBLE) return undefined;
    list.push(item);
  }
  return list.length === length && at === bytes.length ? list : undefined;
}

function readCounted(bytes: Uint8Array, tag: number): unknown {
  let count = 0;
  for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 0x80) {
    byte = bytes[at++] ?? 0;
    count += (byte & 0x7f) * scale;
  }
  if (!Number.isSafeInteger(count)) return undefined;
  if (tag === WHOLE) return count;
  const start = at;
  if (start + count > bytes.length) return undefined;
  at += count;
  if (tag === TEXT) return latin1Name(bytes, start, at);
  // Copy, so that the application can't change the log through a command.
  return tag === BYTES ? new Uint8Array(bytes.subarray(start, at)) : undefined;
}
