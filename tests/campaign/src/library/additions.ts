/**
 * What a seed adds to its plain plan: real disks and options, and features that the plain plans
 * keep apart. Timed syncs change every run, so a seed that has failed without them is kept with
 * `isPlain`, and goes on testing what it has found.
 */

import { Dice, type Profile } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";
import { drawRealism } from "../members/realism.ts";
import { drawLibraryPlan, type FaultName, hasDisasters, type LibraryPlan } from "./plan.ts";

/** Throws `PlanError` for a profile that names an unknown recipe or fault. */
export function drawWholePlan(seed: number, { isPlain, ...profile }: Profile): LibraryPlan {
  if (isPlain === true) return drawLibraryPlan(seed, profile);
  const dice = new Dice(new Random(seed).fork("additions"));
  const isFree = Object.keys(profile).length === 0;
  const fills = isFree && new Dice(new Random(seed).fork("fills")).chance(2);
  const plan = drawLibraryPlan(seed, fills ? { recipe: "space" } : profile);
  const hasOwnScript =
    (plan.overload ?? plan.deploys ?? plan.badDisks ?? plan.space ?? plan.script) !== undefined;
  // A profile that names faults gets no others, and a recipe only if it has crashes anyway.
  const hasStrikes =
    profile.faults === undefined &&
    (profile.recipe === undefined ? plan.faults.length > 0 : plan.faults.includes("crash"));
  return {
    ...plan,
    // A recipe should show its kind of mistake in few seeds, and a short log helps with many.
    realism:
      plan.realism ??
      drawRealism(seed, profile.recipe === undefined || hasOwnScript ? undefined : 50),
    ...(hasStrikes && !hasOwnScript && { strikes: drawStrikes(dice.fork("strikes"), isFree) }),
    ...(isFree && !hasOwnScript && drawPairs(dice.fork("pairs"), plan)),
    ...(dice.chance(50) && { keepsAuth: true }),
    // Overload fills the little memory of plain plans at once, and that excuses several checks.
    ...(plan.overload && plan.logMemoryBytes && dice.chance(50) && { logMemoryBytes: 100_000 }),
  };
}

function drawStrikes(dice: Dice, isFree: boolean): readonly FaultName[] {
  const strikes: FaultName[] = [dice.chance(15) ? "blackout" : "crash-at-operation"];
  if (dice.chance(35)) strikes.push("rare-paths");
  if (dice.chance(15) && isFree) strikes.push("surge");
  return strikes;
}

function drawPairs(dice: Dice, plan: LibraryPlan): Partial<LibraryPlan> {
  const differs = plan.differences !== undefined;
  const isServed = dice.chance(25) && (differs || hasDisasters(plan));
  return {
    ...(isServed && { etcdClients: dice.spreadWhole(20, 60), peerCalls: 15 }),
    ...(dice.chance(25) && differs && { schedules: 1 }),
    ...(dice.chance(20) && differs && { disasters: [dice.pick(["restore", "recover"] as const)] }),
  };
}
