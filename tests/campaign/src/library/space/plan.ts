/** What a seed determines for a run of the recipe `space`. */

import type { Dice } from "@holdfast/sim";

/**
 * - `small`: the volumes have only a few megabytes.
 * - `absence`: one member is also cut off, and needs a snapshot when it returns.
 * - `crowded`: after the start, other files take most of each volume.
 * - `failing`, `hanging`, `slow`: memory is small, and one member's disk does that to new packs.
 */
const SQUEEZES = ["small", "absence", "crowded", "failing", "hanging", "slow"] as const;

export interface Space {
  readonly squeeze: (typeof SQUEEZES)[number];
  /** What the other files leave of each volume. */
  readonly volumeBytes: number;
  readonly valueBytes: number;
  /** Puts in flight. */
  readonly writers: number;
}

/** Consecutive seeds go through all kinds. */
export function drawSpace(seed: number, dice: Dice): Space {
  return {
    squeeze: SQUEEZES[seed % SQUEEZES.length] ?? "small",
    volumeBytes: dice.spreadWhole(4e6, 10e6),
    valueBytes: dice.spreadWhole(20_000, 100_000),
    writers: dice.pick([1, 4, 16]),
  };
}
