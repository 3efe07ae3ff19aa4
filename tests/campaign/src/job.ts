/** A run for a worker thread, and its result. */

import type { Failure, Outcome, Plan, Profile } from "@holdfast/sim";
import type { ReachedLines } from "./coverage/code-lines.ts";
import type { Usage } from "./run-usage.ts";

export interface Job {
  /** A seed without a profile gets the profile of the thread. */
  readonly source: { readonly seed: number; readonly profile?: Profile } | { readonly plan: Plan };
  /** Runs it twice and compares the results. */
  readonly twice: boolean;
  /** Passed to the guard: also finds resources that are created without calling a stub. */
  readonly isWatched: boolean;
}

export interface CountedOutcome extends Outcome, Usage {
  /** How often each check has looked at something, if the engine counts that. */
  readonly checked?: Readonly<Record<string, number>>;
}

export interface RunResult {
  /** The failure of the run, or of the thread that ran it. */
  readonly failure: Failure | undefined;
  /** Undefined if the run didn't finish. */
  readonly outcome: CountedOutcome | undefined;
  /** Real time that the run took, in ms. */
  readonly wallMs: number;
  /** With `hasCoverage`: the lines that the thread has reached for the first time. */
  readonly reached?: ReachedLines;
}

/** The result of a run that didn't finish. `check` must be constant text. */
export function failedRun(check: string, message: string, wallMs: number, stack = ""): RunResult {
  const failure = { check, message, at: 0, node: 0, stack };
  return { failure, outcome: undefined, wallMs };
}
