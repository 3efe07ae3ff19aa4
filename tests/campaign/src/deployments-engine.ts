/** The engine that simulates two deployments whose members inherit each other's IP addresses. */

import { Activation } from "./deployments/activation.ts";
import { Episodes } from "./deployments/episodes.ts";
import { OldCluster } from "./deployments/old-cluster.ts";
import {
  type DeploymentsPlan,
  describeDeploymentsPlan,
  drawDeploymentsPlan,
} from "./deployments/plan.ts";
import { Restores } from "./deployments/restores.ts";
import { runPods, type Scenario } from "./deployments/run.ts";
import { ScaleDown } from "./deployments/scale-down.ts";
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
  if (plan.rollouts !== undefined) return runWith(Activation, plan.rollouts, plan, observer);
  if (plan.departures !== undefined) return runWith(ScaleDown, plan.departures, plan, observer);
  if (plan.meetings !== undefined) return runWith(OldCluster, plan.meetings, plan, observer);
  return plan.disasters === undefined
    ? runWith(Episodes, plan.episodes, plan, observer)
    : runWith(Restores, plan.disasters, plan, observer);
}

function runWith<E extends string>(
  Script: new (stage: Stage) => Pick<Scenario<E>, "begin" | "play">,
  episodes: readonly E[],
  plan: DeploymentsPlan,
  observer: Observer,
): Promise<CountedOutcome> {
  const outline = { ...plan, episodes, nodes: 3 + plan.size };
  return runPods<E, DeploymentCheck>(outline, observer, (scheduler, judge, hardware) => {
    const stage = new Stage(plan, scheduler, judge, hardware);
    const script = new Script(stage);
    const { started, operations } = stage;
    return { started, operations, begin: () => script.begin(), play: (one) => script.play(one) };
  });
}
