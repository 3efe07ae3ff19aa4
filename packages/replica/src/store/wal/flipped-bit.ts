/** Finds out what an unreadable record was, if a single bit of it has flipped. */

import { bitsFromEnd, crc32 } from "../../bytes/crc32.ts";
import { FRAME_BYTES_MAX, frameAt, uncheckedFrameAt } from "./frame.ts";

/**
 * Flips the one bit in `bytes` that makes the frame at `start` valid. False, with nothing changed,
 * if there is none. Other damage passes for one bit with a probability of 2^-32 per bit of the
 * frame, so the result is weaker than a checksum that matches.
 */
export function restoreBit(bytes: Uint8Array, start: number, key: number): boolean {
  for (const bit of suspectBits(bytes, start, key)) {
    flip(bytes, bit);
    if (frameAt(bytes, start, key) !== undefined) return true;
    flip(bytes, bit);
  }
  return false;
}

function suspectBits(bytes: Uint8Array, start: number, key: number): readonly number[] {
  const frame = uncheckedFrameAt(bytes, start, key);
  if (frame === undefined) {
    // Without its length the checksum can't be found, but only a few bytes come before the body.
    const length = Math.min(FRAME_BYTES_MAX, bytes.length - start);
    return Array.from({ length: 8 * length }, (_, bit) => 8 * start + bit);
  }
  const difference = crc32(bytes, key ^ start, start, frame.bodyEnd) ^ frame.crc;
  const back = bitsFromEnd(difference, 8 * (frame.end - start));
  return back === undefined ? [] : [8 * frame.end - back];
}

export function flip(bytes: Uint8Array, bit: number): void {
  const at = Math.floor(bit / 8);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << (bit % 8));
}
