/** The plan of a run in which replicas find each other by one DNS name. */

import { Dice, PlanError, type Profile } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";

/**
 * The episodes, each with its weight.
 * - `scale`: to between 0 and 9 replicas, orderly or by kill, with disks kept or lost.
 * - `outage`: one or two voters are away until they have lost their votes.
 * - `roll`: a rolling restart, and then two restarts that overlap.
 * - `addresses`: replicas restart with each other's IP addresses, also across deployments.
 * - `volumes`: for a while, replicas are down or run on empty volumes instead of their own.
 * - `flap`: a seat loses its vote twice.
 * - `add`: an operator adds a voter that never starts, and removes a learner that has just stopped.
 * - `crowd`: there are more replicas than a cluster takes, and then a learner is paused.
 * - `redeploy`: all replicas close at about the same time, and only the first three return.
 * - `silent-address`: a learner is scaled away while DNS has an address that never answers.
 * - `slow-join`: a replica starts while another one gets its snapshot.
 */
const WEIGHTS = {
  scale: 36,
  outage: 20,
  roll: 8,
  addresses: 14,
  volumes: 16,
  flap: 3,
  add: 2,
  crowd: 0.4,
  redeploy: 10,
  "silent-address": 2,
  "slow-join": 1,
} as const;

export type Episode = keyof typeof WEIGHTS;

/** Each is drawn from a fork of its own, so that kept seeds keep their episodes. */
const APPENDED: readonly Episode[] = ["redeploy", "silent-address", "slow-join"];

export interface DiscoveryPlan {
  readonly seed: string;
  /** The platform numbers the replicas, as a StatefulSet does. */
  readonly isNumbered: boolean;
  /** Replicas at the start. */
  readonly size: number;
  /** Replicas of a second deployment with the same name; 0 if there is none. */
  readonly otherSize: number;
  /** Most episodes have faults of DNS, and replicas that restart, pause and are cut off. */
  readonly hasFaults: boolean;
  /** They follow the founding. */
  readonly episodes: readonly Episode[];
}

/** Only the profile's `recipe`, which names an episode, and `faults: "none"` have an effect. */
export function drawDiscoveryPlan(seed: number, { recipe, faults }: Profile): DiscoveryPlan {
  const dice = new Dice(new Random(seed).fork("plan"));
  const all = Object.keys(WEIGHTS) as Episode[];
  const allowed = all.filter((episode) => episode === (recipe ?? episode));
  if (allowed.length === 0) throw new PlanError("recipe", `must be one of ${all}`, recipe);
  const drawn = allowed.filter((episode) => !APPENDED.includes(episode) || episode === recipe);
  const choices = drawn.map((episode) => [WEIGHTS[episode], episode] as const);
  const episodes = Array.from({ length: dice.between(1, 2) }, () => dice.weighted(choices));
  const isAppended = (one: Episode): boolean =>
    new Dice(new Random(seed).fork(one)).chance(WEIGHTS[one]);
  if (recipe === undefined) episodes.push(...APPENDED.filter(isAppended));
  return {
    seed: String(seed),
    isNumbered: dice.chance(recipe === "redeploy" ? 20 : 60) || episodes.includes("flap"),
    size: dice.pick([1, 2, 3, 3, 3, 4, 4, 5]),
    otherSize: episodes.includes("addresses") ? dice.pick([0, 1, 2, 3]) : 0,
    hasFaults: dice.chance(65) && faults !== "none",
    episodes,
  };
}

export function describeDiscoveryPlan(plan: DiscoveryPlan): readonly string[] {
  const kind = plan.isNumbered ? "numbered" : "unnumbered";
  return [
    `seed ${plan.seed}: ${plan.size} ${kind} replicas, and ${plan.otherSize} in another deployment`,
    `${plan.episodes.join(", ") || "no episodes"}, ${plan.hasFaults ? "with" : "without"} other faults`,
  ];
}
