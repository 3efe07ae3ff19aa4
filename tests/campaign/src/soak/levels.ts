/**
 * Decides whether a member's use of resources is level in the second half of a soak. Memory and
 * disk rise and fall with each snapshot and compaction, so the means of the last two quarters are
 * compared.
 */

import type { Usage } from "./application.ts";

export interface Sample extends Usage {
  readonly id: number;
  /** The share of the soak that had passed, from 0 to 1. */
  readonly at: number;
  readonly disk: number;
}

export interface Level {
  /** Such as `heap 20.10 to 20.12 MB`. */
  readonly text: string;
  readonly isLevel: boolean;
}

/** How much each mean may rise. For comparison, the load writes 22 MB in a quarter of an hour. */
const RISES_MAX = [
  ["heap", 0.25e6],
  ["code", 1e6],
  ["buffers", 2e6],
  ["descriptors", 1],
  // These belong to the one spare thread that a process starts when its host first gets busy.
  ["pipes", 4],
  ["disk", 8e6],
] as const;

/** `samples` are those of one member. Without samples, nothing is level. */
export function levelsOf(samples: readonly Sample[]): readonly Level[] {
  const meanOf = (name: keyof Sample, start: number): number => {
    const quarter = samples.filter(({ at }) => at >= start && at < start + 0.25);
    return quarter.reduce((sum, sample) => sum + sample[name], 0) / quarter.length;
  };
  // V8 keeps about half as much again for new code, which its statistics don't count as code.
  const besideCode = Math.max(0, meanOf("code", 0.75) - meanOf("code", 0.5)) / 2;
  return RISES_MAX.map(([name, margin]) => {
    const riseMax = name === "heap" ? margin + besideCode : margin;
    const [third, fourth] = [meanOf(name, 0.5), meanOf(name, 0.75)];
    const change =
      name === "descriptors" || name === "pipes"
        ? `${third.toFixed(1)} to ${fourth.toFixed(1)}`
        : `${(third / 1e6).toFixed(2)} to ${(fourth / 1e6).toFixed(2)} MB`;
    return { text: `${name} ${change}`, isLevel: fourth - third <= riseMax };
  });
}
