/** The engine that simulates two deployments whose members inherit each other's IP addresses. */

import { TraceRecorder, WORLD } from "@holdfast/trace";
import { hostPump, Scheduler } from "@holdfast/virtual";
import { Episodes } from "./deployments/episodes.ts";
import {
  type DeploymentsPlan,
  describeDeploymentsPlan,
  drawDeploymentsPlan,
} from "./deployments/plan.ts";
import type { Pod } from "./deployments/pod.ts";
import { DEPLOYMENT_CHECKS, type DeploymentCheck, Stage } from "./deployments/stage.ts";
import type { Engine, Observer } from "./engine.ts";
import type { CountedOutcome } from "./job.ts";
import { Judge } from "./library/checks/judge.ts";
import { traceOf } from "./sim-engine.ts";

/** A run with more events fails, as it probably loops. */
const EVENTS_MAX = 2_000_000;

export const engine: Engine<DeploymentsPlan> = {
  marks: DEPLOYMENT_CHECKS,
  plan: drawDeploymentsPlan,
  run,
  describe: describeDeploymentsPlan,
  toJson: (plan) => JSON.stringify(plan, undefined, 2),
  fromJson: (text) => JSON.parse(text) as DeploymentsPlan,
};

async function run(plan: DeploymentsPlan, observer: Observer): Promise<CountedOutcome> {
  const nodes = 3 + plan.size;
  const scheduler = new Scheduler({ eventsMax: EVENTS_MAX });
  const { trace } = traceOf(observer, { ...plan, nodes });
  const recorder = trace && new TraceRecorder(trace, () => scheduler.now);
  const narrate = (text: string): void => void recorder?.world(WORLD, { kind: "note", text });
  const judge = new Judge<DeploymentCheck>(scheduler, narrate);
  const stage = new Stage(plan, scheduler, judge);
  const faults: Record<string, number> = {};
  const play = async (): Promise<void> => {
    const episodes = new Episodes(stage);
    await episodes.begin();
    for (const episode of plan.episodes) {
      faults[episode] = (faults[episode] ?? 0) + 1;
      await episodes.play(episode);
    }
  };
  try {
    await scheduler.run(() => Promise.race([play(), judge.failed]), hostPump);
  } catch (error) {
    judge.threw(error);
  }
  const { started, operations } = stage;
  const sum = (of: (pod: Pod) => number): number => started.reduce((all, pod) => all + of(pod), 0);
  return {
    failure: judge.failure,
    hash: scheduler.trace.digest(),
    figures: {
      ...{ nodes, events: scheduler.ran, simulatedMs: scheduler.now, faults, operations },
      committed: Math.max(
        0,
        ...started.map(({ parts }) => parts?.member.replica.status().commit ?? 0),
      ),
      elections: sum(({ elections }) => elections),
      starts: started.length,
      packets: sum(({ network }) => network.sent.packets),
      bytes: sum(({ network }) => network.sent.bytes),
      syncs: sum(({ disk }) => disk.syncs),
    },
    marks: [...judge.checked.keys()].sort(),
    checked: Object.fromEntries(judge.checked),
  };
}
