/** An engine for the plans of all workloads. Each plan says which one it belongs to. */

import { engine as deployments } from "../src/deployments-engine.ts";
import { engine as discovery } from "../src/discovery-engine.ts";
import type { Engine } from "../src/engine.ts";
import { engine as library } from "../src/library-engine.ts";
import { engine as sim } from "../src/sim-engine.ts";
import { engine as store } from "../src/store-engine.ts";

const ENGINES = { sim, store, library, deployments, discovery };

export interface AnyPlan {
  readonly workload: keyof typeof ENGINES;
  readonly plan: unknown;
}

export const engine: Pick<Engine<AnyPlan>, "prepare" | "run"> = {
  prepare: ({ workload, plan }) => ENGINES[workload].prepare?.(plan as never),
  run: ({ workload, plan }, observer) => ENGINES[workload].run(plan as never, observer),
};
