/** The recipe `minority` for replicas that find each other by DNS. */

import { machine } from "@holdfast/library";
import type { PodNetwork } from "../deployments/pod-network.ts";
import type { Fleet } from "../discovery/fleet.ts";
import type { Operator } from "../discovery/operator.ts";
import type { RunPlan } from "../discovery/run-plan.ts";
import { Checker } from "../library/checks/checker.ts";
import type { Handle } from "../library/world/program.ts";
import { caseOf } from "./plan.ts";
import { MinorityRun } from "./run.ts";
import { backupsFor, budgetOn, type Machine } from "./testbed.ts";

/** The part of the library's application that the recipe calls. */
const COUNTER = machine({
  state: () => ({ count: 0 }),
  commands: { write: (state) => ++state.count },
  queries: { count: ({ count }) => count },
});

/** Begins with a deployment that doesn't run yet. */
export async function playMinority(operator: Operator, plan: RunPlan): Promise<void> {
  const { fleet } = operator;
  const { clock, dice, scheduler, judge } = fleet.site;
  fleet.backupsOf = (_, { program }) => backupsFor(program, clock);
  fleet.programOf = (_, { disk }) => {
    const budget = budgetOn(disk);
    const { segmentBytes, snapshotEveryBytes } = budget;
    const knobs = { segmentBytes, snapshotEveryBytes, snapshotChunkBytes: 64 << 10 };
    const options = { declared: COUNTER, budget, ...budget };
    return { options, knobs, probe: {}, onMachine() {}, run() {} };
  };
  // The run makes its own calls, and only on healthy replicas.
  operator.isDone = true;
  await operator.found(plan.size, false);
  const machines = [...fleet.wanted].map((index) => machineOf(fleet, index));
  const scaleUp = (): Machine => {
    fleet.start(plan.size);
    return machineOf(fleet, plan.size);
  };
  const checker = new Checker({ plan: {}, scheduler, judge });
  await new MinorityRun(
    { checker, dice, machines, scaleUp },
    plan.case ?? caseOf(plan.seed),
  ).play();
}

function machineOf(fleet: Fleet, index: number): Machine {
  const podOf = () => fleet.running.get(index)?.pod;
  // Each process has a network of its own, which must inherit the faults of the machine.
  const faults: Partial<Pick<PodNetwork, "cut" | "bytesPerSecond" | "largePackets" | "cutFrom">> =
    {};
  const addFaults = (more: typeof faults): void =>
    void Object.assign(podOf()?.network ?? {}, Object.assign(faults, more));
  return {
    program: () => podOf()?.program,
    caller() {
      const parts = podOf()?.parts;
      return parts && { cluster: parts.handle as unknown as Handle, member: parts.member };
    },
    disk: () => fleet.volumes.get(index)?.disk,
    start() {
      if (podOf() === undefined) Object.assign(fleet.start(index).pod.network, faults);
    },
    kill: () => fleet.kill(index),
    allowStops() {
      fleet.excuses = (stopped) => stopped === index;
    },
    throttle: (bytesPerSecond) => addFaults({ bytesPerSecond }),
    cutOneWay: () => addFaults({ cut: "out" }),
    loseLargePackets: (largePackets) => addFaults({ largePackets }),
    cutFrom(other) {
      addFaults({ cutFrom: other.program()?.process });
      return () => addFaults({ cutFrom: undefined });
    },
  };
}
