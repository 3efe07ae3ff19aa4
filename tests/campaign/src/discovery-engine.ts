/** The engine that simulates replicas which find each other by one DNS name. */

import { REPLICA_DEFAULTS } from "@holdfast/replica";
import { Dice } from "@holdfast/sim";
import { Random, VirtualClock } from "@holdfast/virtual";
import { runPods } from "./deployments/run.ts";
import { DISCOVERY_CHECKS, type DiscoveryCheck } from "./discovery/checks.ts";
import { Episodes } from "./discovery/episodes.ts";
import { Fleet, type Site } from "./discovery/fleet.ts";
import { Operator } from "./discovery/operator.ts";
import { describeDiscoveryPlan, type Episode } from "./discovery/plan.ts";
import { type Disaster, RESTORE_CHECKS } from "./discovery/restore-plan.ts";
import { Restores } from "./discovery/restores.ts";
import { drawRunPlan, type RunPlan, type Step, stepsOf } from "./discovery/run-plan.ts";
import { SERVICE_CHECKS } from "./discovery/service/context.ts";
import { playServiceEpisode } from "./discovery/service/episodes.ts";
import { SERVICE_EPISODES } from "./discovery/service/plan.ts";
import { Service } from "./discovery/service/service.ts";
import type { Engine, Observer } from "./engine.ts";
import type { CountedOutcome } from "./job.ts";
import { playMinority } from "./minority/in-discovery.ts";

/** Much shorter than the default, so that a run takes less CPU time. */
const REPLACE_AFTER_MS = 8000;
/** A learner is forgotten this much later. No option of `open` sets the real ten minutes. */
const FORGET_LATER_MS = 8000;

export const engine: Engine<RunPlan> = {
  marks: [...DISCOVERY_CHECKS, ...RESTORE_CHECKS, ...SERVICE_CHECKS],
  plan: drawRunPlan,
  run,
  describe: (plan) => [
    ...describeDiscoveryPlan({ ...plan, episodes: stepsOf(plan) as Episode[] }),
    ...(plan.isMinority ? ["one replica falls ill"] : []),
    ...(plan.hasDefaults ? ["default options"] : []),
    ...(plan.service ? [`service: ${JSON.stringify(plan.service)}`] : []),
  ],
  toJson: (plan) => JSON.stringify(plan, undefined, 2),
  fromJson: (text) => JSON.parse(text) as RunPlan,
};

function run(plan: RunPlan, observer: Observer): Promise<CountedOutcome> {
  const outline = { ...plan, episodes: stepsOf(plan), nodes: plan.size + plan.otherSize };
  return runPods<Step, DiscoveryCheck>(outline, observer, (scheduler, judge, hardware) => {
    const random = new Random(plan.seed);
    const fleets: Fleet[] = [];
    const replaceAfterMs = plan.hasDefaults ? REPLICA_DEFAULTS.replaceAfterMs : REPLACE_AFTER_MS;
    const site: Site = {
      ...{ replaceAfterMs, forgetAfterMs: replaceAfterMs + FORGET_LATER_MS },
      ...{ scheduler, random, judge, hardware, fleets, started: [] },
      clock: new VirtualClock(scheduler),
      dice: new Dice(random.fork("site")),
    };
    const prod = new Operator(new Fleet("prod", site, plan.isNumbered));
    const staging = new Operator(new Fleet("staging", site, plan.isNumbered));
    fleets.push(prod.fleet, staging.fleet);
    const episodes = new Episodes(plan, prod, staging);
    const restores = plan.disasters && new Restores(plan, prod, staging);
    const service = plan.service && new Service(plan.service, prod);
    judge.uses("discovery");
    if (restores !== undefined) judge.uses("restore");
    const counted = { started: site.started, operations: prod.operations };
    if (plan.isMinority)
      return { ...counted, begin: () => playMinority(prod, plan), async play() {} };
    return {
      ...counted,
      async begin() {
        await episodes.begin();
        await service?.check();
      },
      async play(step) {
        const own = SERVICE_EPISODES.find((episode) => episode === step);
        if (service && own) await playServiceEpisode(service, own);
        else await (restores?.play(step as Disaster) ?? episodes.play(step as Episode));
        await service?.check();
      },
      async end() {
        staging.isDone = true;
        await Promise.all([prod.rest(), service?.rest()]);
      },
    };
  });
}
