/** What a seed determines for the recipe `minority`. */

import { assert } from "@holdfast/raft/internal";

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
] as const;
const ROLES = ["follower", "leader", "learner", "leader"] as const;

export interface Case {
  readonly illness: (typeof ILLNESSES)[number];
  readonly role: (typeof ROLES)[number];
}

/** Consecutive seeds go through all illnesses of one role, and then of the next. */
export function caseOf(seed: number | string): Case {
  const illness = ILLNESSES[Number(seed) % ILLNESSES.length];
  const role = ROLES[Math.floor(Number(seed) / ILLNESSES.length) % ROLES.length];
  assert(illness !== undefined && role !== undefined, "minority: the seed is not a whole number");
  return { illness, role };
}

export function membersFor(seed: number): number {
  return caseOf(seed).role === "learner" ? 4 : 3;
}
