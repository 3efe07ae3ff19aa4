/** Frames a message whose parts other streams send too, without copying the large ones. */

import { PREFIX_BYTES } from "./messages.ts";

/** From this size on, a copy costs more than a frame of its own. */
const LARGE_BYTES = 2 << 10;

/** Parts up to this size are compared by their content. */
const TINY_BYTES = 16;

/** Streams often send the same message, and V8 answers many buffers with full collections. */
let last: { readonly parts: readonly Uint8Array[]; readonly chunks: Uint8Array[] } | undefined;

/** Returns the prefix and the parts, with small ones joined. No part may ever change. */
export function framedParts(parts: readonly Uint8Array[]): readonly Uint8Array[] {
  if (parts === last?.parts) return last.chunks;
  const before = last?.parts;
  const isSame =
    before?.length === parts.length && parts.every((part, at) => isSamePart(part, before[at]));
  last = { parts, chunks: last !== undefined && isSame ? last.chunks : chunksOf(parts) };
  return last.chunks;
}

function isSamePart(part: Uint8Array, other: Uint8Array | undefined): boolean {
  if (part === other) return true;
  if (part.length > TINY_BYTES || part.length !== other?.length) return false;
  for (let at = 0; at < part.length; at++) if (part[at] !== other[at]) return false;
  return true;
}

function chunksOf(parts: readonly Uint8Array[]): Uint8Array[] {
  let length = 0;
  let smallBytes = PREFIX_BYTES;
  for (const part of parts) {
    length += part.length;
    if (part.length < LARGE_BYTES) smallBytes += part.length;
  }
  const small = Buffer.allocUnsafe(smallBytes);
  small[0] = 0;
  small.writeUInt32BE(length, 1);
  const chunks: Uint8Array[] = [];
  let from = 0;
  let to = PREFIX_BYTES;
  for (const part of parts) {
    if (part.length < LARGE_BYTES) {
      small.set(part, to);
      to += part.length;
    } else {
      if (to > from) chunks.push(small.subarray(from, to));
      chunks.push(part);
      from = to;
    }
  }
  if (from === 0) return [small];
  if (to > from) chunks.push(small.subarray(from));
  return chunks;
}
