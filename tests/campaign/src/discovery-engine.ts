/** The engine that simulates replicas which find each other by one DNS name. */

import { Dice } from "@holdfast/sim/internal";
import { Random, VirtualClock } from "@holdfast/virtual";
import { runPods } from "./deployments/run.ts";
import { DISCOVERY_CHECKS, type DiscoveryCheck } from "./discovery/checks.ts";
import { Episodes } from "./discovery/episodes.ts";
import { Fleet, type Site } from "./discovery/fleet.ts";
import { Operator } from "./discovery/operator.ts";
import {
  type DiscoveryPlan,
  describeDiscoveryPlan,
  drawDiscoveryPlan,
  type Episode,
} from "./discovery/plan.ts";
import type { Engine, Observer } from "./engine.ts";
import type { CountedOutcome } from "./job.ts";

export const engine: Engine<DiscoveryPlan> = {
  marks: DISCOVERY_CHECKS,
  plan: drawDiscoveryPlan,
  run,
  describe: describeDiscoveryPlan,
  toJson: (plan) => JSON.stringify(plan, undefined, 2),
  fromJson: (text) => JSON.parse(text) as DiscoveryPlan,
};

function run(plan: DiscoveryPlan, observer: Observer): Promise<CountedOutcome> {
  const outline = { ...plan, nodes: plan.size + plan.otherSize };
  return runPods<Episode, DiscoveryCheck>(outline, observer, (scheduler, judge) => {
    const random = new Random(plan.seed);
    const fleets: Fleet[] = [];
    const site: Site = {
      ...{ scheduler, random, judge, fleets, started: [] },
      clock: new VirtualClock(scheduler),
      dice: new Dice(random.fork("site")),
    };
    const prod = new Operator(new Fleet("prod", site, plan.isNumbered));
    const staging = new Operator(new Fleet("staging", site, plan.isNumbered));
    fleets.push(prod.fleet, staging.fleet);
    const episodes = new Episodes(plan, prod, staging);
    return {
      started: site.started,
      operations: prod.operations,
      begin: () => episodes.begin(),
      play: (episode) => episodes.play(episode),
      end: () => prod.rest(),
    };
  });
}
