/** Frames a message whose parts other streams send too, without copying the large ones. */

import { PREFIX_BYTES } from "./messages.ts";

/** From this size on, a copy costs more than a frame of its own. */
const LARGE_BYTES = 2 << 10;

/** Returns the prefix and the parts, with small ones joined. */
export function framedParts(parts: readonly Uint8Array[]): Uint8Array[] {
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
