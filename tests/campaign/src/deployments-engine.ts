/** The engine that simulates two deployments whose members inherit each other's IP addresses. */

import { Episodes } from "./deployments/episodes.ts";
import {
  type DeploymentsPlan,
  describeDeploymentsPlan,
  drawDeploymentsPlan,
  type Episode,
} from "./deployments/plan.ts";
import { runPods } from "./deployments/run.ts";
import { DEPLOYMENT_CHECKS, type DeploymentCheck, Stage } from "./deployments/stage.ts";
import type { Engine, Observer } from "./engine.ts";
import type { CountedOutcome } from "./job.ts";

export const engine: Engine<DeploymentsPlan> = {
  marks: DEPLOYMENT_CHECKS,
  plan: drawDeploymentsPlan,
  run,
  describe: describeDeploymentsPlan,
  toJson: (plan) => JSON.stringify(plan, undefined, 2),
  fromJson: (text) => JSON.parse(text) as DeploymentsPlan,
};

function run(plan: DeploymentsPlan, observer: Observer): Promise<CountedOutcome> {
  const outline = { ...plan, nodes: 3 + plan.size };
  return runPods<Episode, DeploymentCheck>(outline, observer, (scheduler, judge) => {
    const stage = new Stage(plan, scheduler, judge);
    const episodes = new Episodes(stage);
    const { started, operations } = stage;
    return {
      started,
      operations,
      begin: () => episodes.begin(),
      play: (one) => episodes.play(one),
    };
  });
}
