/** Converts plans to JSON and back, with the type that shows programs only a part of a plan. */

import {
  planFromJson as fromJson,
  type UserPlan as Plan,
  planToJson as toJson,
  type Plan as WholePlan,
} from "@holdfast/sim";

/** Returns the text of a plan, with one line for each field and for each fault. */
export function planToJson(plan: Plan): string {
  // Programs get their plans from the simulator, so each has all fields.
  return toJson(plan as WholePlan);
}

/** Reads a text of `planToJson`. Throws `PlanError` with the wrong field and its value. */
export function planFromJson(text: string): Plan {
  return fromJson(text);
}
