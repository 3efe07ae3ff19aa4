/** Draws a plan from a seed. Each purpose has its own random stream, so changes stay local. */

import type { NodeId } from "@holdfast/raft";
import { majorityOf } from "@holdfast/raft";
import { Random } from "@holdfast/virtual";
import { type Draft, FAULT_KINDS, FAULTS, type Fault, type FaultKind } from "../faults/faults.ts";
import type { Scene } from "../faults/scene.ts";
import { Dice } from "./dice.ts";
import { drawHealing } from "./draw-healing.ts";
import { checkKnobs, drawKnobs, knobsOf } from "./draw-knobs.ts";
import { drawLoad, operationsPerSecond } from "./draw-load.ts";
import {
  drawClocks,
  drawDisks,
  drawMaybe,
  drawWeather,
  healedWeather,
} from "./draw-surroundings.ts";
import { drawPace, type Pace, REPLAY_TIMEOUTS } from "./pace.ts";
import { PLAN_VERSION, type Plan } from "./plan.ts";
import { PlanError } from "./plan-error.ts";
import type { Profile } from "./profile.ts";
import { RECIPE_NAMES, RECIPES, type Recipe } from "./recipes.ts";
import type { Knobs } from "./settings.ts";
import { drawSwarm } from "./swarm.ts";

/** Size of the largest cluster. */
export const NODES_MAX = 9;

const SAFETY_MS = 20_000;
/** Minimum length of the first phase, in longest election timeouts. */
const TIMEOUTS_LEAST = 8;
/** Percentage of plans that follow a recipe, and of those, how many also have random faults. */
const RECIPE_PERCENT = 11;
const BESIDE_PERCENT = 40;
const BESIDE_STRENGTH = 0.4;

/**
 * The result depends only on the arguments. Throws `PlanError` for an impossible profile, and
 * `ConfigError` for options that the core refuses.
 */
export function drawPlan(seed: number | string, profile: Profile = {}): Plan {
  const dice = new Dice(new Random(seed));
  const nodes = drawNodes(dice.fork("nodes"), profile);
  const ids = Array.from({ length: nodes }, (_, at) => at + 1);
  const name = drawRecipe(dice.fork("recipe"), profile, nodes);
  const recipe = name === undefined ? undefined : RECIPES[name];
  const fixed: Knobs = { ...recipe?.knobs?.(dice.fork("recipe knobs")), ...profile.knobs };
  const pace = drawPace(dice.fork("pace"), fixed);
  const safetyMs = profile.safetyMs ?? drawSafetyMs(dice.fork("length"), pace);
  const load = drawLoad(dice.fork("load"), pace, { ...recipe?.load, ...profile.load });
  const frame = { pace, load, seconds: safetyMs / 1000, fixed };
  const options = drawKnobs(dice.fork("knobs"), ids, frame);
  const kinds = kindsOf(profile);
  const isCalm = kinds?.length === 0 && recipe === undefined;
  const { healing, expendable } = drawHealing(dice.fork("healing"), {
    ids,
    isWhole: isCalm,
    pace,
    knobsOf: (id) => knobsOf(options, id),
    underLoad: recipe?.underLoad === true,
    isDestructive:
      recipe?.isDestructive === true ||
      kinds?.some((kind) => FAULTS[kind].isDestructive === true) === true,
  });
  const weather = drawWeather(dice.fork("weather"), pace);
  const scene: Scene = {
    ids,
    majority: majorityOf(nodes),
    pace,
    endMs: safetyMs,
    perSecond: operationsPerSecond(load),
    outsiders: ids.filter((id) => !healing.core.includes(id)),
    expendable,
  };
  const faults = numbered(drawFaults(dice.fork("faults"), scene, recipe, kinds), scene);
  const plan: Plan = {
    format: "holdfast-plan",
    version: PLAN_VERSION,
    seed: String(seed),
    ...(name === undefined ? {} : { recipe: name }),
    nodes,
    ...(isCalm || profile.isPlain === true
      ? {}
      : { ...drawIds(dice.fork("ids"), nodes), ...drawFounding(dice.fork("founding"), faults) }),
    safetyMs,
    ...options,
    knobs: { ...drawScrub(dice.fork("scrub"), faults, pace), ...options.knobs },
    weather: isCalm ? healedWeather(weather) : weather,
    // The recipe can't have packets of an old process arrive late.
    carrying:
      recipe?.isExclusive === true
        ? "connections"
        : dice.fork("carrying").pick(["raw", "connections"]),
    shuffled: dice.fork("shuffled").chance(50),
    supervisorMs: drawSupervisorMs(dice.fork("supervisor"), pace),
    ...drawSlowApply(dice.fork("slow apply"), isCalm),
    ...drawMachine(dice.fork("machine")),
    disks: drawDisks(dice.fork("disks"), pace),
    clocks: drawClocks(dice.fork("clocks"), nodes),
    // Rare paths may drop packets, and a leader may step down for that: not in a calm phase.
    maybe: healing.calmTimeouts > 0 ? {} : drawMaybe(dice.fork("maybe")),
    // A leader without a no-op can't confirm reads (reads-1).
    load: ids.every((id) => knobsOf(options, id).noop === true) ? load : { ...load, readIndex: 0 },
    faults,
    healing,
  };
  for (const id of ids) checkKnobs(plan, id);
  return plan;
}

/** Any ids, in any order. */
function drawIds(dice: Dice, nodes: number): Pick<Plan, "ids"> {
  if (!dice.chance(30)) return {};
  const ids = new Set<NodeId>();
  for (let nth = 0; ids.size < nodes; nth++) {
    ids.add(Math.min(dice.fork(nth).spreadWhole(1, 2 ** 53), Number.MAX_SAFE_INTEGER));
  }
  return { ids: [...ids] };
}

/** A founding needs all nodes, so none of them may fail permanently or leave. */
function drawFounding(dice: Dice, faults: readonly Fault[]): Pick<Plan, "founds"> {
  const isLosing = faults.some(
    ({ kind }) => kind === "disk-dead" || kind === "members" || FAULTS[kind].isDestructive === true,
  );
  return !isLosing && dice.chance(20) ? { founds: true } : {};
}

/** By default the first background check of the files would come after most runs have ended. */
function drawScrub(dice: Dice, faults: readonly Fault[], { longMs }: Pace): Knobs {
  if (!faults.some(({ kind }) => kind === "disk-rot") || dice.chance(15)) return {};
  return { scrubEveryMs: dice.spreadWhole(Math.max(100, longMs / 2), Math.max(100, longMs * 8)) };
}

/** The machines stay idle most of the time. */
function drawSlowApply(dice: Dice, isCalm: boolean): Pick<Plan, "slowApplyMs"> {
  return !isCalm && dice.chance(20) ? { slowApplyMs: dice.spreadWhole(2, 100) } : {};
}

function drawMachine(dice: Dice): Pick<Plan, "machine"> {
  return dice.chance(50) ? { machine: dice.pick(["frozen", "durable"]) } : {};
}

function drawNodes(dice: Dice, { nodes, recipe }: Profile): number {
  const least = recipe === undefined ? 1 : (recipeOf(recipe)?.nodesLeast ?? 1);
  if (nodes === undefined) {
    const sizes = [3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 5, 1, 2, 4, 7];
    return dice.pick(sizes.filter((size) => size >= least));
  }
  const sizes = typeof nodes === "number" ? [nodes] : nodes;
  for (const size of sizes) {
    const isSize = Number.isSafeInteger(size) && size >= 1 && size <= NODES_MAX;
    if (!isSize) throw new PlanError("nodes", `must be a whole number, 1 to ${NODES_MAX}`, size);
  }
  const fitting = sizes.filter((size) => size >= least);
  if (fitting.length === 0) {
    throw new PlanError("nodes", `must be ${least} or more for recipe ${recipe}`, nodes);
  }
  return dice.pick(fitting);
}

/** Undefined for `none`. */
function recipeOf(name: string): Recipe | undefined {
  if (name === "none") return undefined;
  const recipe = Object.hasOwn(RECIPES, name) ? RECIPES[name] : undefined;
  if (recipe !== undefined) return recipe;
  throw new PlanError("recipe", `must be none or one of ${RECIPE_NAMES.join(", ")}`, name);
}

function drawRecipe(dice: Dice, { recipe, faults }: Profile, nodes: number): string | undefined {
  if (recipe !== undefined) return recipe === "none" ? undefined : recipe;
  if (faults !== undefined || !dice.chance(RECIPE_PERCENT)) return undefined;
  return dice.pick(RECIPE_NAMES.filter((name) => (RECIPES[name]?.nodesLeast ?? 1) <= nodes));
}

/** Undefined if the seed decides. */
function kindsOf({ faults }: Profile): readonly FaultKind[] | undefined {
  if (faults === undefined) return undefined;
  if (faults === "none") return [];
  if (faults === "all") return FAULT_KINDS;
  for (const kind of faults) {
    if (FAULT_KINDS.includes(kind)) continue;
    throw new PlanError("faults", `must be all, none, or of ${FAULT_KINDS.join(", ")}`, kind);
  }
  return faults;
}

function drawSafetyMs(dice: Dice, { longMs }: Pace): number {
  const wish = dice.chance(90) ? SAFETY_MS : dice.between(SAFETY_MS, 2 * SAFETY_MS);
  return Math.max(wish, TIMEOUTS_LEAST * longMs);
}

/** Never at once: restarting on a full disk forever would stop time. */
function drawSupervisorMs(dice: Dice, { longMs }: Pace): number {
  const least = Math.max(50, longMs / 4);
  return dice.spreadWhole(least, Math.max(least, longMs * 5));
}

function drawFaults(
  dice: Dice,
  scene: Scene,
  recipe: Recipe | undefined,
  kinds: readonly FaultKind[] | undefined,
): Draft[] {
  if (recipe === undefined) return drawSwarm(dice.fork("swarm"), scene, { kinds, strength: 1 });
  const drafts = [...recipe.script(dice.fork("recipe"), scene)];
  if (recipe.isExclusive === true) return drafts;
  if (kinds === undefined && !dice.chance(BESIDE_PERCENT)) return drafts;
  const beside = drawSwarm(dice.fork("swarm"), scene, { kinds, strength: BESIDE_STRENGTH });
  return [...drafts, ...beside];
}

/** Sorts by time and assigns ids. */
function numbered(drafts: readonly Draft[], { endMs, pace }: Scene): Fault[] {
  return drafts
    .map((draft) => ({ ...draft, at: Math.round(draft.at) }))
    .filter(({ at }) => at < endMs)
    .map((draft) => endingReplays(draft, endMs + REPLAY_TIMEOUTS * pace.longMs))
    .sort((one, other) => one.at - other.at)
    .map((draft, place): Fault => ({ id: place + 1, ...draft }));
}

/**
 * Replays must end soon after the healing. A repeated heartbeat of a former leader counts as a sign
 * of life (§5.2), so while it comes no node needs to replace that leader.
 */
function endingReplays(draft: Draft, endMs: number): Draft {
  if (draft.kind !== "weather" || draft.weather.replayMs === undefined) return draft;
  const left = Math.max(1, Math.round(endMs - draft.at - draft.forMs));
  const replayMs = Math.min(draft.weather.replayMs, left);
  return { ...draft, weather: { ...draft.weather, replayMs } };
}
