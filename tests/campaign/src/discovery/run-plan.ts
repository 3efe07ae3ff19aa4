/** The whole plan of a run with discovery: what happens, on which disks, and to which program. */

import type { Profile } from "@holdfast/sim";
import { drawsDefaults, type PodsPlan } from "../deployments/hardware.ts";
import { drawRealism } from "../members/realism.ts";
import { type Case, caseOf, membersFor } from "../minority/plan.ts";
import type { Episode } from "./plan.ts";
import { type Disaster, drawRestorePlan, type RestorePlan } from "./restore-plan.ts";
import {
  drawServicePlan,
  SERVICE_EPISODES,
  type ServiceEpisode,
  type ServicePlan,
} from "./service/plan.ts";

export interface RunPlan extends RestorePlan, PodsPlan {
  /** Default: the replicas have only the store. */
  readonly service?: ServicePlan;
  /** One replica falls ill and stays ill. The run has no episodes. */
  readonly isMinority?: true;
  /** A saved plan keeps its illness, even if its seed comes to stand for another. */
  readonly case?: Case;
}

export type Step = Episode | Disaster | ServiceEpisode;

/** Odd seeds have a service. All seeds do if the recipe is `service`, or one of its episodes. */
export function drawRunPlan(seed: number, profile: Profile): RunPlan {
  const { recipe, ...free } = profile;
  if (recipe === "minority") return drawMinorityPlan(seed);
  const only = SERVICE_EPISODES.find((episode) => episode === recipe);
  const isChosen = only !== undefined || recipe === "service";
  return {
    ...drawRestorePlan(seed, isChosen ? free : profile),
    realism: drawRealism(seed),
    hasDefaults: drawsDefaults(seed),
    ...((isChosen || seed % 2 === 1) && { service: drawServicePlan(seed, only) }),
  };
}

export function stepsOf({ disasters, episodes, service }: RunPlan): readonly Step[] {
  const steps = disasters ?? episodes;
  return [...steps.slice(0, 1), ...(service?.episodes ?? []), ...steps.slice(1)];
}

function drawMinorityPlan(seed: number): RunPlan {
  const { service: _, ...plan } = drawRunPlan(seed, { recipe: "scale", faults: "none" });
  return { ...plan, size: membersFor(seed), episodes: [], isMinority: true, case: caseOf(seed) };
}
