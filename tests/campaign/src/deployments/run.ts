/** Runs a scenario with pods, and counts what they have done. */

import { onFailedAssertion } from "@holdfast/raft";
import { decideMaybe } from "@holdfast/replica";
import { TraceRecorder, WORLD } from "@holdfast/trace";
import { hostPump, Scheduler } from "@holdfast/virtual";
import type { Observer } from "../engine.ts";
import type { CountedOutcome } from "../job.ts";
import { Judge } from "../library/checks/judge.ts";
import { traceOf } from "../sim-engine.ts";
import { Hardware, type PodsPlan } from "./hardware.ts";
import type { Pod } from "./pod.ts";

export interface Scenario<E> {
  /** All processes so far. */
  readonly started: readonly Pod[];
  readonly operations: Readonly<Record<"ok" | "failed" | "unknown", number>>;
  begin(): Promise<void>;
  play(episode: E): Promise<void>;
  end?(): Promise<void>;
}

interface Outline<E> extends PodsPlan {
  readonly nodes: number;
  readonly episodes: readonly E[];
}

/** A run with more events fails, as it probably loops. */
const EVENTS_MAX = 2_000_000;

export async function runPods<E extends string, C extends string>(
  plan: Outline<E>,
  observer: Observer,
  create: (scheduler: Scheduler, judge: Judge<C>, hardware: Hardware) => Scenario<E>,
): Promise<CountedOutcome> {
  const { nodes } = plan;
  const scheduler = new Scheduler({ eventsMax: EVENTS_MAX });
  const { trace } = traceOf(observer, plan);
  const recorder = trace && new TraceRecorder(trace, () => scheduler.now);
  const narrate = (text: string): void => void recorder?.world(WORLD, { kind: "note", text });
  const judge = new Judge<C>(scheduler, narrate);
  const hardware = new Hardware(plan, scheduler, judge);
  const scenario = create(scheduler, judge, hardware);
  const faults: Record<string, number> = {};
  const play = async (): Promise<void> => {
    await scenario.begin();
    for (const episode of plan.episodes) {
      faults[episode] = (faults[episode] ?? 0) + 1;
      await scenario.play(episode);
    }
    await scenario.end?.();
  };
  decideMaybe(hardware.decide);
  onFailedAssertion((error) => judge.threw(error));
  try {
    await scheduler.run(() => Promise.race([play(), judge.failed]), hostPump);
  } catch (error) {
    judge.threw(error);
  } finally {
    onFailedAssertion(undefined);
    decideMaybe(undefined);
  }
  const { started, operations } = scenario;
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
    ...judge.usage,
  };
}
