/** The plan of a run with two deployments on one network. */

import { REPLICA_DEFAULTS } from "@holdfast/replica";
import { Dice, PlanError, type Profile } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";
import { assumes } from "../exemptions.ts";
import { drawRealism } from "../members/realism.ts";
import { drawsDefaults, type PodsPlan } from "./hardware.ts";

/**
 * - `inherit`: an empty member gets the IP address of a member of the other deployment.
 * - `abandon`: a directory begins to replace a member, and is killed, paused or cut off.
 * - `slow`: such a directory needs a long time for its snapshot.
 * - `remove`: a member is removed, and added again.
 */
const EPISODES = ["inherit", "abandon", "slow", "remove"] as const;

/**
 * Episodes with cached DNS answers. One of them ends each run.
 * - `move`: two members restart at new IP addresses, and then the third one is killed.
 * - `stray`: the cached addresses of an empty member lead it to the other deployment.
 * - `wait`: a member is added or loses its disk, and the others can't look up its name.
 */
const CACHE_EPISODES = ["move", "stray", "wait"] as const;

export type Episode = (typeof EPISODES | typeof CACHE_EPISODES)[number];

/**
 * For the recipe `restore`. In each, one deployment loses all its disks.
 * - `lost`: the founders restore the newest backup by themselves.
 * - `late`: that backup turns up while a founder is copying an older one.
 * - `survivor`: one member keeps the old cluster for a while, and may be unreachable.
 * - `foreign`, `copy`: the other deployment shares a folder, and is new or a restored copy.
 * - `alive`: the folders have only backups of the other deployment, which is running.
 * - `by-hand`, `on-each`: the members start empty, and an operator restores on one or on each.
 */
const DISASTERS = [
  "lost",
  "late",
  "survivor",
  "foreign",
  "copy",
  "alive",
  "by-hand",
  "on-each",
] as const;

export type Disaster = (typeof DISASTERS)[number];

/**
 * For the recipe `old-cluster`. A member is restored or recovered, and meets the old cluster.
 * - `present`: the old majority answers from the start.
 * - `absent`: the old majority is paused or cut off, and returns when the restored cluster serves.
 * - `minority`: the old majority is lost, but its leader is left.
 * - `practice`: the member belongs to the other deployment.
 */
const MEETINGS = ["present", "absent", "minority", "practice"] as const;

/**
 * Each is a recipe of its own, and one of them ends a run of `old-cluster` that a seed has drawn.
 * - `rivals`: the same backup is restored on several members, which start in any order.
 * - `moved`: members at new addresses join a recovered one, which alone meets the old cluster.
 */
const LAST_MEETINGS = ["rivals", "moved"] as const;

export type Meeting = (typeof MEETINGS | typeof LAST_MEETINGS)[number];

/**
 * For the recipe `activation`. In each, all members first run a new version's code for a while.
 * - `back`: the members return to the old code.
 * - `restore`: all disks are lost, and the old code restores a backup that the new code wrote.
 * - `activate`: a member or a client activates the version.
 * - `late`: a member then gets the old code, and the operator follows the advice in its error.
 */
const ROLLOUTS = ["back", "restore", "activate", "late"] as const;

export type Rollout = (typeof ROLLOUTS)[number];

/**
 * For the recipe `scale-down`.
 * - `level`: the members that stay have saved all that the learner has answered.
 * - `ahead`: only the learner has saved the last command.
 */
export type Departure = "level" | "ahead";

/** The recipes of seeds that are given none, by the last digit of the seed. */
const RECIPES: Readonly<Record<number, string>> = {
  5: "old-cluster",
  6: "old-cluster",
  7: "restore",
  9: "restore",
};

export interface DeploymentsPlan extends PodsPlan {
  /** Both deployments have the same host names, as the pods of two namespaces may. */
  readonly hasShortNames: boolean;
  /** The members of the second deployment. The first has three. */
  readonly size: number;
  readonly replaceAfterMs: number;
  /** Other members crash, pause and are cut off meanwhile. */
  readonly hasFaults: boolean;
  /** They follow the start of the second deployment, which always inherits an address. */
  readonly episodes: readonly Episode[];
  /** In place of episodes. */
  readonly disasters?: readonly Disaster[];
  readonly meetings?: readonly Meeting[];
  readonly rollouts?: readonly Rollout[];
  readonly departures?: readonly Departure[];
  /** Only with meetings or departures: the members find each other by one DNS name. */
  readonly hasDiscovery?: boolean;
}

/** Only the profile's `recipe` and `faults: "none"` have an effect. */
export function drawDeploymentsPlan(seed: number, profile: Profile): DeploymentsPlan {
  const { recipe = RECIPES[seed % 10], faults } = profile;
  const dice = new Dice(new Random(seed).fork("plan"));
  const all = [...EPISODES, ...CACHE_EPISODES];
  const only = all.find((episode) => episode === recipe);
  const recipes = [...all, ...LAST_MEETINGS, "restore", "old-cluster", "activation", "scale-down"];
  if (recipe !== undefined && !recipes.includes(recipe)) {
    throw new PlanError("recipe", `must be one of ${recipes}`, recipe);
  }
  const draw = (from: readonly Episode[]): Episode => dice.pick(only ? [only] : from);
  const hasShortNames = dice.chance(50);
  const common = {
    seed: String(seed),
    hasShortNames,
    // A lone founder that is called by its own name takes itself for a member that lost its disk.
    size: assumes("lone-founder-has-own-name", !hasShortNames) && dice.chance(30) ? 1 : 3,
    replaceAfterMs: dice.pick([3000, 5000]),
    hasFaults: dice.chance(60) && faults !== "none",
    realism: drawRealism(seed),
    ...(drawsDefaults(seed) && {
      hasDefaults: true,
      replaceAfterMs: REPLICA_DEFAULTS.replaceAfterMs,
    }),
  };
  if (["old-cluster", ...LAST_MEETINGS].includes(recipe ?? "")) {
    const layout = { hasShortNames: false, size: dice.pick([3, 5]), hasDiscovery: seed % 2 === 0 };
    return {
      ...common,
      ...layout,
      hasFaults: false,
      episodes: [],
      meetings: drawMeetings(dice, profile.recipe),
    };
  }
  if (recipe === "scale-down") {
    const layout = { hasShortNames: false, size: dice.pick([4, 5]), hasDiscovery: true };
    const departures = dice.shuffled<Departure>(["level", "ahead"]);
    return { ...common, ...layout, hasFaults: false, episodes: [], departures };
  }
  if (recipe === "activation") {
    const rollouts = dice.shuffled(ROLLOUTS).slice(0, 2);
    return { ...common, hasFaults: faults !== "none", episodes: [], rollouts };
  }
  if (recipe === "restore") {
    return { ...common, episodes: [], disasters: [dice.pick(DISASTERS), dice.pick(DISASTERS)] };
  }
  return {
    ...common,
    episodes: [
      ...Array.from({ length: dice.between(1, 3) }, () => draw(EPISODES)),
      ...(only ? [] : [draw(CACHE_EPISODES)]),
    ],
  };
}

function drawMeetings(dice: Dice, recipe: string | undefined): readonly Meeting[] {
  const all = dice.shuffled(MEETINGS);
  if (recipe === undefined) return [...all.slice(0, 2), dice.pick(LAST_MEETINGS)];
  return recipe === "old-cluster" ? all : LAST_MEETINGS.filter((one) => one === recipe);
}

export function describeDeploymentsPlan(plan: DeploymentsPlan): readonly string[] {
  const names = plan.hasShortNames ? "the same host names" : "different host names";
  return [
    `seed ${plan.seed}: deployments of 3 and ${plan.size} members, with ${plan.hasDiscovery ? "discovery" : names}`,
    `${(plan.departures ?? plan.rollouts ?? plan.meetings ?? plan.disasters ?? plan.episodes).join(", ")}, ${plan.hasFaults ? "with" : "without"} other faults`,
    ...(plan.hasDefaults ? ["default options"] : []),
  ];
}
