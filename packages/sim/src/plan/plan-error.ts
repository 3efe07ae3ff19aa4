/** The error for invalid plans and profiles. */

import { shareClasses } from "@holdfast/raft";

/** A plan or a profile is invalid. Correct the named field, or draw another plan. */
export class PlanError extends Error {
  readonly code = "SIM_PLAN";
  /** Path into the plan, for example `faults[3].who`. */
  readonly field: string;
  readonly rule: string;
  readonly value: unknown;

  constructor(field: string, rule: string, value: unknown, options?: { readonly cause: unknown }) {
    super(`${field}: ${rule}, got ${shown(value)}`, options);
    this.name = "PlanError";
    this.field = field;
    this.rule = rule;
    this.value = value;
  }
}

shareClasses({ PlanError });

function shown(value: unknown): string {
  if (value === undefined) return "nothing";
  const text = JSON.stringify(value) ?? String(value);
  return text.length <= 80 ? text : `${text.slice(0, 77)}...`;
}
