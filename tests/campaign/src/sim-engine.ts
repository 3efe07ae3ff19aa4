/** The engine that simulates clusters with the production code. */

import {
  describePlan,
  drawPlan,
  MAYBE_POINTS,
  type Plan,
  planFromJson,
  planToJson,
  RAFT_MARKS,
  REPLICA_MARKS,
  runPlan,
} from "@holdfast/sim";
import {
  encodeTraceLine,
  narrateTrace,
  TRACE_FORMAT,
  TRACE_VERSION,
  type TraceEvent,
  type TraceHeader,
  type TraceSink,
} from "@holdfast/trace";
import { hostPump } from "@holdfast/virtual";
import type { Engine, Observer } from "./engine.ts";

/** Marks that no simulated run can reach, with the reason. Tests of their package reach them. */
export const UNREACHABLE_MARKS: ReadonlyMap<string, string> = new Map([
  ["driver: a packet can't be read", "the network port delivers only complete packets"],
]);

export const engine: Engine = {
  marks: [...RAFT_MARKS, ...REPLICA_MARKS, ...MAYBE_POINTS]
    .map(({ name }) => name)
    .filter((name) => !UNREACHABLE_MARKS.has(name)),
  plan: (seed, profile) => drawPlan(seed, profile),
  run: (of, observer) => runPlan(of, { pump: hostPump, ...traceOf(observer, of) }),
  describe: describePlan,
  toJson: planToJson,
  fromJson: planFromJson,
};

type Traced = Pick<Plan, "nodes" | "seed">;

/** Converts the events of a run to lines for the observer. */
export function traceOf({ narrate, record }: Observer, plan: Traced): { trace?: TraceSink } {
  if (narrate === undefined && record === undefined) return {};
  record?.(encodeTraceLine(headerOf(plan)));
  return {
    trace: (event) => {
      if (isNarrated(event)) narrate?.(narrateTrace(event));
      record?.(encodeTraceLine(event));
    },
  };
}

/** Leaves out disk operations that succeed: there are too many. The recorded trace has them. */
function isNarrated(event: TraceEvent): boolean {
  if (event.kind === "disk") return event.result !== "ok";
  return event.kind !== "input" || event.input !== "persisted";
}

export function headerOf(plan: Traced): TraceHeader {
  const { nodes, seed } = plan;
  return {
    format: TRACE_FORMAT,
    version: TRACE_VERSION,
    kind: "sim",
    nodes: Array.from({ length: nodes }, (_, i) => i + 1),
    unit: "ms",
    seed,
    plan,
  };
}
