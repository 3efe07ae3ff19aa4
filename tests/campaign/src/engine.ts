/** The interface to the simulator. Tests replace it with a faster engine that has no cluster. */

import type { Plan, Profile } from "@holdfast/sim";
import type { CountedOutcome } from "./job.ts";

/** URL of the engine that simulates clusters. */
export const SIM_ENGINE: string = new URL("./sim-engine.js", import.meta.url).href;
/** URL of the engine that simulates clusters with the store of `@holdfast/kv`. */
export const STORE_ENGINE: string = new URL("./store-engine.js", import.meta.url).href;
/** URL of the engine that simulates members and clients of an application. */
export const LIBRARY_ENGINE: string = new URL("./library-engine.js", import.meta.url).href;
/** URL of the engine that simulates two deployments on one network. */
export const DEPLOYMENTS_ENGINE: string = new URL("./deployments-engine.js", import.meta.url).href;
/** URL of the engine that simulates replicas which find each other by DNS. */
export const DISCOVERY_ENGINE: string = new URL("./discovery-engine.js", import.meta.url).href;

/** Receives events while a run is in progress. */
export interface Observer {
  /** Receives a readable line. */
  readonly narrate?: (line: string) => void;
  /** Receives a line in the trace format, the header first. */
  readonly record?: (line: string) => void;
}

/** Worker threads import the engine from a module that exports it as `engine`. */
export interface Engine<P = Plan> {
  /** All marks. A large campaign must reach each of them. */
  readonly marks: readonly string[];
  /** Draws the plan for a seed. Throws if the profile is impossible. */
  plan(seed: number, profile: Profile): P;
  /** Loads the files that a run needs, because the run itself may not use the platform. */
  prepare?(plan: P): void;
  run(plan: P, observer: Observer): Promise<CountedOutcome>;
  /** Describes a plan in readable lines. */
  describe(plan: P): readonly string[];
  toJson(plan: P): string;
  /** Throws if the text is not a plan. */
  fromJson(text: string): P;
}
