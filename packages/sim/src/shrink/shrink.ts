/** Makes a failing plan as small as possible. */

import type { Failure } from "../outcome.ts";
import type { Plan } from "../plan/plan.ts";
import { Candidates, type Runner } from "./candidates.ts";
import { STEPS } from "./simpler.ts";

/** Progress, reported after each run. */
export interface ShrinkProgress {
  /** What is being simplified. */
  readonly step: string;
  readonly runs: number;
  /** The smallest plan so far. */
  readonly plan: Plan;
}

/** What to shrink, and how much effort to spend. */
export interface ShrinkOptions {
  readonly plan: Plan;
  /** The failure of `plan`. Only candidates that fail by the same check are kept. */
  readonly failure: Failure;
  readonly run: Runner;
  /** Maximum number of runs. Default 1000. */
  readonly runsMax?: number | undefined;
  /** Number of candidates to run in parallel. Default 1. It doesn't affect the result. */
  readonly width?: number | undefined;
  /** Called after each run. */
  readonly onProgress?: ((progress: ShrinkProgress) => void) | undefined;
}

/** The smallest plan that was found, and the number of runs it took. */
export interface Shrunk {
  readonly plan: Plan;
  readonly failure: Failure;
  readonly runs: number;
  /** No known step makes it smaller. False if the runs were used up before. */
  readonly isMinimal: boolean;
}

/** Deterministic: the same plan, failure and code give the same result. */
export async function shrink(options: ShrinkOptions): Promise<Shrunk> {
  const { plan, failure, run, runsMax = 1000, width = 1, onProgress } = options;
  let step = "";
  const onRun = (candidates: Candidates): void =>
    onProgress?.({ step, runs: candidates.runs, plan: candidates.plan });
  const candidates = new Candidates({ plan, failure, run, runsMax, width, onRun });
  let before: Plan;
  do {
    before = candidates.plan;
    for (const { name, run: simplify } of STEPS) {
      step = name;
      await simplify(candidates);
    }
  } while (candidates.plan !== before && !candidates.isSpent);
  const { runs, isSpent } = candidates;
  return { plan: candidates.plan, failure: candidates.failure, runs, isMinimal: !isSpent };
}
