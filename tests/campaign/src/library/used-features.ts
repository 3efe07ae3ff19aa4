/** The features that a plan gives to its whole run. Faults and callers report the others. */

import type { RunFeature } from "../features.ts";
import type { LibraryPlan } from "./plan.ts";
import { hasDefaults } from "./world/options.ts";

export function featuresOf(plan: LibraryPlan): readonly RunFeature[] {
  const features: readonly (readonly [RunFeature, boolean])[] = [
    ["sized disks", true],
    ["timed syncs", plan.realism !== undefined],
    ["default options", hasDefaults(plan)],
    ["values on disk", plan.cacheBytes !== undefined && !plan.faults.includes("flip")],
    ["long log", plan.logMemoryBytes !== undefined],
    ["priorities", plan.priorities !== undefined],
    ["changed code", plan.deploys !== undefined],
    ["overload", plan.overload !== undefined],
    ["schedules", plan.overload?.load === "schedules"],
  ];
  return features.flatMap(([feature, isUsed]) => (isUsed ? feature : []));
}
