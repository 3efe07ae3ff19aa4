/** Runs a job on a worker thread: draws the plan and runs it with a guard, once or twice. */

import { crc32 } from "node:zlib";
import { useNativeCrc32 } from "@holdfast/replica";
import type { Plan, Profile } from "@holdfast/sim";
import { firstDifference } from "./determinism.ts";
import type { Engine, Observer } from "./engine.ts";
import { type GuardOptions, guarded } from "./guard.ts";
import { failedRun, type Job, type RunResult } from "./job.ts";

// Real members do the same. Without it, a run with large values spends a third of its time here.
useNativeCrc32(crc32);

/** Never rejects: every error becomes the failure of the run. */
export async function runJob(engine: Engine, profile: Profile, job: Job): Promise<RunResult> {
  let plan: Plan;
  try {
    plan =
      "plan" in job.source
        ? job.source.plan
        : engine.plan(job.source.seed, job.source.profile ?? profile);
  } catch (error) {
    return rejected("campaign: no plan", error, 0);
  }
  const guard = { isWatched: job.isWatched };
  const first = await runPlanned(engine, plan, {}, guard);
  if (!job.twice || first.failure !== undefined) return first;
  const second = await runPlanned(engine, plan, {}, guard);
  const isSame = JSON.stringify(first.outcome) === JSON.stringify(second.outcome);
  if (isSame) return { ...first, wallMs: first.wallMs + second.wallMs };
  const message = await firstDifference((observer) => runPlanned(engine, plan, observer));
  const hashes = `hashes ${first.outcome?.hash} and ${second.outcome?.hash ?? second.failure?.check}`;
  const { failure } = failedRun(NOT_DETERMINISTIC, `${hashes}; ${message}`, 0);
  return { ...first, failure };
}

/** The failed check if two runs of a plan differ. */
export const NOT_DETERMINISTIC = "determinism: two runs of a plan differ";

/** Runs a plan once, with a guard. */
export async function runPlanned(
  engine: Engine,
  plan: Plan,
  observer: Observer,
  guard: GuardOptions = {},
): Promise<RunResult> {
  try {
    engine.prepare?.(plan);
  } catch (error) {
    return rejected("campaign: run threw", error, 0);
  }
  const startedAt = performance.now();
  const rejections: unknown[] = [];
  const note = (reason: unknown): void => void rejections.push(reason);
  process.on("unhandledRejection", note);
  const result = await guarded(() => engine.run(plan, observer), guard);
  // Node reports unhandled rejections only after the next turn of the event loop.
  await new Promise((resolve) => setImmediate(resolve));
  process.off("unhandledRejection", note);
  const wallMs = performance.now() - startedAt;
  const outcome = "value" in result ? result.value : undefined;
  if (result.platformUse !== undefined) {
    const { name, stack } = result.platformUse;
    return {
      ...failedRun(`platform: ${name}`, `Simulated code used ${name}`, wallMs, stack),
      outcome,
    };
  }
  if (rejections.length > 0) {
    return {
      ...rejected("campaign: unhandled rejection", rejections[0], wallMs),
      outcome,
    };
  }
  if ("error" in result) return rejected("campaign: run threw", result.error, wallMs);
  return { failure: result.value.failure, outcome, wallMs };
}

function rejected(check: string, error: unknown, wallMs: number): RunResult {
  const isError = error instanceof Error;
  const message = isError ? error.message : String(error);
  return failedRun(check, message, wallMs, isError ? (error.stack ?? "") : "");
}
