/** The errors that `simulate` rejects with. */

import { shareClasses } from "@holdfast/raft";
import type { Failure } from "./outcome.ts";
import { canonical } from "./user/canonical.ts";
import type { Plan } from "./user/user-plan.ts";

/** An option of `simulate` is wrong, and nothing was run. Correct the option that `field` names. */
export class SimulateOptionError extends Error {
  readonly code = "SIM_OPTION";
  readonly field: string;

  constructor(field: string, rule: string, value: unknown, options?: { readonly cause: unknown }) {
    const text = value === undefined ? "nothing" : canonical(value);
    const shown = text.length <= 80 ? text : `${text.slice(0, 77)}...`;
    super(`${field}: ${rule}, got ${shown}`, options);
    this.name = "SimulateOptionError";
    this.field = field;
  }
}

/**
 * A run has failed. The message explains the failure, and shows the smallest schedule for it. To
 * repeat it, use the same seed, or `plan`.
 */
export class SimulationFailedError extends Error {
  readonly code = "SIM_FAILED";
  /** The failure; its `check` is constant text. */
  readonly failure: Failure;
  readonly seed: string;
  /** The smallest plan that fails. Pass it to `simulate`, or store it with `planToJson`. */
  readonly plan: Plan;

  /** `cause` is what the user's code threw. */
  constructor(text: string, failure: Failure, plan: Plan, cause: unknown) {
    super(text, cause === undefined ? {} : { cause });
    this.name = "SimulationFailedError";
    this.failure = failure;
    this.seed = plan.seed;
    this.plan = plan;
  }
}

shareClasses({ SimulateOptionError, SimulationFailedError });
