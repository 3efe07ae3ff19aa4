/** What a seed determines for the recipe `minority`. */

import { assert } from "@holdfast/raft";

const ILLNESSES = [
  "busy event loop",
  "crowded disk",
  "full disk",
  "slow disk",
  "hanging disk",
  "failing disk",
  "thin link",
  "one-way link",
  "crash loop",
  "frequent pauses",
  "wrong MTU",
  "stalling proxy",
  "size filter",
] as const;
const SITUATIONS: readonly Omit<Case, "illness">[] = [
  { role: "follower" },
  { role: "leader" },
  { role: "learner" },
  { role: "leader", cut: "voters" },
  { role: "follower", cut: "voters" },
  { role: "leader", cut: "learner" },
];

export interface Case {
  readonly illness: (typeof ILLNESSES)[number];
  readonly role: "follower" | "leader" | "learner";
  /** A second fault: one voter that follows can't reach the other one, or a learner. */
  readonly cut?: "voters" | "learner";
}

/** Consecutive seeds go through all illnesses in one situation, and then in the next. */
export function caseOf(seed: number | string): Case {
  const illness = ILLNESSES[Number(seed) % ILLNESSES.length];
  const rest = SITUATIONS[Math.floor(Number(seed) / ILLNESSES.length) % SITUATIONS.length];
  assert(illness !== undefined && rest !== undefined, "minority: the seed is not a whole number");
  return { illness, ...rest };
}

export function membersFor(seed: number): number {
  const { role, cut } = caseOf(seed);
  return role === "learner" || cut === "learner" ? 4 : 3;
}
