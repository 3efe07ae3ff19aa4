/** The plan and the checks of a run in which a deployment with discovery loses all its volumes. */

import { Dice, type Profile } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";
import { type DiscoveryPlan, drawDiscoveryPlan } from "./plan.ts";

/**
 * The disasters, each with its weight.
 * - `automatic`: the replicas have `backup.restore`, and one has a newer backup than the others.
 * - `by-hand`, `on-several`: an operator runs `snapshot restore` on one replica, or on several.
 * - `survivor`: one replica keeps the old cluster for a while, and may be out of reach.
 * - `foreign`: another deployment has written backups to the folder, and may still run.
 * - `beside-silence`: a restore while DNS has an address that never answers.
 */
const DISASTERS = [
  [30, "automatic"],
  [12, "by-hand"],
  [20, "on-several"],
  [19, "survivor"],
  [19, "foreign"],
] as const;

/** Without a recipe, one seed in this many has disasters. */
const SEEDS_PER_DISASTER = 7;

/** It follows the other disasters in one seed of this many, so that kept seeds keep theirs. */
const SILENCE = "beside-silence";
const SEEDS_PER_SILENCE = 13;

export type Disaster = (typeof DISASTERS)[number][1] | typeof SILENCE;

export interface RestorePlan extends DiscoveryPlan {
  /** In place of episodes, which expect that replicas without volumes start an empty cluster. */
  readonly disasters?: readonly Disaster[];
}

export const RESTORE_CHECKS = [
  "restore: backups are written",
  "restore: the cluster comes back",
  "restore: nothing is served while the old cluster lives",
  "restore: asks about the backups of another deployment",
  "restore: has the newest backup",
  "restore: of several, the one with writes or the newest backup stays",
  "restore: revisions don't repeat",
] as const;

export type RestoreCheck = (typeof RESTORE_CHECKS)[number];

/** Like `drawDiscoveryPlan`, but the recipe may also be `restore`, or one of the disasters. */
export function drawRestorePlan(seed: number, profile: Profile): RestorePlan {
  const { recipe = seed % SEEDS_PER_DISASTER === 0 ? "restore" : undefined } = profile;
  const choices = DISASTERS.filter(([, one]) => recipe === "restore" || recipe === one);
  if (choices.length === 0 && recipe !== SILENCE) return drawDiscoveryPlan(seed, profile);
  const plan = drawDiscoveryPlan(seed, { ...profile, recipe: "scale" });
  if (recipe === SILENCE) return { ...plan, episodes: [], disasters: [SILENCE] };
  const dice = new Dice(new Random(seed).fork("disasters"));
  const disasters: Disaster[] = plan.episodes.map(() => dice.weighted(choices));
  if (recipe === "restore" && seed % SEEDS_PER_SILENCE === 0) disasters.push(SILENCE);
  return { ...plan, episodes: [], disasters };
}
