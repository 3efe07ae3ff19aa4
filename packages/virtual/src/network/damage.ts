/** Damage to the bytes of one frame in transit (fault:packet-damaged). */

import { concatBytes, FRAME_HEADER_BYTES } from "@holdfast/replica";
import type { Random } from "../random.ts";

/**
 * - `flip`: some bits are inverted, possibly in the length field.
 * - `miss`: some bytes are missing.
 * - `add`: some random bytes are inserted.
 * - `repeat`: some bytes come twice.
 */
export type DamageKind = "flip" | "miss" | "add" | "repeat";

export const DAMAGE_KINDS: readonly DamageKind[] = ["flip", "miss", "add", "repeat"];

const FLIPS_MAX = 3;
const RUN_BYTES_MAX = 64;

/** Returns a damaged copy of the frame. */
export function damagedFrame(frame: Uint8Array, kind: DamageKind, random: Random): Uint8Array {
  switch (kind) {
    case "flip":
      return flipped(frame, random);
    case "miss": {
      const { from, to } = runIn(frame, random);
      return concatBytes([frame.subarray(0, from), frame.subarray(to)]);
    }
    case "add": {
      const at = placeIn(frame, random);
      const inserted = random.bytes(1 + random.below(RUN_BYTES_MAX));
      return concatBytes([frame.subarray(0, at), inserted, frame.subarray(at)]);
    }
    case "repeat": {
      const { from, to } = runIn(frame, random);
      return concatBytes([frame.subarray(0, to), frame.subarray(from)]);
    }
  }
}

/**
 * A random range, sometimes the whole frame. No framing can detect that: the packet is just lost
 * or repeated.
 */
function runIn(frame: Uint8Array, random: Random): { readonly from: number; readonly to: number } {
  if (random.chance(1, 10)) return { from: 0, to: frame.length };
  const from = placeIn(frame, random);
  const most = Math.min(RUN_BYTES_MAX, frame.length - from);
  return { from, to: from + 1 + random.below(most) };
}

/** Flips one to three different bits. */
function flipped(frame: Uint8Array, random: Random): Uint8Array {
  const damaged = frame.slice();
  const bits = new Set<number>();
  const flips = 1 + random.below(FLIPS_MAX);
  for (let i = 0; i < flips; i++) bits.add(placeIn(frame, random) * 8 + random.below(8));
  for (const bit of bits) damaged[bit >>> 3] = (damaged[bit >>> 3] ?? 0) ^ (1 << (bit & 7));
  return damaged;
}

/** Half of the positions are in the header, where damage has the most effect. */
function placeIn(frame: Uint8Array, random: Random): number {
  return random.below(random.chance(1, 2) ? FRAME_HEADER_BYTES : frame.length);
}
