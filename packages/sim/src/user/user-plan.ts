/** What programs see of a plan. The whole plan is in `plan/plan.ts`. */

import type { FaultKind } from "../faults/faults.ts";

/**
 * The description of a whole run, which `simulate` can replay. Store it with `planToJson`. It has
 * further fields, which belong to the simulator and may change in any release.
 */
export interface Plan {
  readonly format: "holdfast-plan";
  /** The seed from which the plan was drawn. */
  readonly seed: string;
  /** The faults in order of time. `at` is in ms since the start of the run. */
  readonly faults: readonly { readonly kind: FaultKind; readonly at: number }[];
}
