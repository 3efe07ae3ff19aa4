/** Runs a campaign from the command line: shows progress, writes results, prints a summary. */

import { mkdir, writeFile } from "node:fs/promises";
import { join, relative } from "node:path";
import { type CampaignOptions, runCampaign } from "./campaign.ts";
import type { CommandContext } from "./command-context.ts";
import type { Engine } from "./engine.ts";
import type { RunResult } from "./job.ts";
import { counted } from "./number-text.ts";
import { Progress } from "./progress.ts";
import { ResultsFile } from "./results-file.ts";
import { shrinkCommand } from "./shrink-command.ts";
import { replayCommand } from "./source.ts";
import { failedSeedLines, isPassed, type SummaryOptions, summaryText } from "./summary.ts";
import { Tally } from "./tally.ts";

export interface CampaignRequest
  extends Omit<CampaignOptions, "engine" | "signal" | "jobsPerThread" | "skipped"> {
  /** Number of seeds from which a campaign must reach all marks. Only if its profile is empty. */
  readonly marksFrom: number;
  /** File for the results, one line of JSON per run. */
  readonly jsonPath: string | undefined;
  /** Skips the seeds that have passed according to that file. */
  readonly resumes?: boolean;
  /** Saves the plans of failing seeds as regression tests. */
  readonly remembers: boolean;
  /** Shrinks the first failing seed. */
  readonly shrinks: boolean;
}

const SEEDS_PER_THREAD = 2000;
const TICK_MS = 200;

/**
 * Resolves with the exit code: 0 if at least one seed ran and none failed. Rejects with the
 * engine's error if the profile is impossible.
 */
export async function campaignCommand(
  request: CampaignRequest,
  context: CommandContext,
  onRun?: (seed: number, result: RunResult) => void,
): Promise<number> {
  const { engine } = (await import(context.engine)) as { readonly engine: Engine };
  const tally = new Tally();
  const { from, to, timeMs, workers, profile, jsonPath, resumes = false } = request;
  // Reports an impossible profile once instead of for each seed.
  engine.plan(from, profile);
  const replay = (seed: number): string =>
    replayCommand(context.command, { kind: "seed", seed }, profile);
  const results = jsonPath === undefined ? undefined : new ResultsFile(jsonPath, resumes, replay);
  const skipped = new Set([...(results?.passed ?? [])].filter((one) => one >= from && one <= to));
  const goal = { seeds: to - from + 1 - skipped.size, timeMs, marks: engine.marks.length };
  if (skipped.size > 0) {
    context.write(`${counted(skipped.size, "seed")} passed before, according to ${jsonPath}\n`);
    if (goal.seeds === 0) return 0;
  }
  const progress = new Progress(context.screen, tally, goal, () => performance.now());
  progress.print(`first seed ${from}, ${counted(workers, "thread")}`);
  const ticker = setInterval(() => progress.tick(), TICK_MS);
  const onResult = (seed: number, result: RunResult): void => {
    tally.add(seed, result);
    onRun?.(seed, result);
    results?.add(seed, result);
    const { failure } = result;
    if (failure === undefined) return;
    progress.print(`FAILED ${failure.check}`);
    for (const line of failedSeedLines({ seed, failure }, replay)) progress.print(line);
  };
  const options = {
    ...request,
    engine: context.engine,
    signal: context.signal,
    jobsPerThread: SEEDS_PER_THREAD,
    skipped,
  };
  const end = await runCampaign(options, onResult).finally(() => clearInterval(ticker));
  progress.clear();
  const isWhole = Object.keys(profile).length === 0;
  const summary: SummaryOptions = {
    wallMs: progress.elapsedMs,
    end,
    from,
    workers,
    marks: engine.marks,
    demandsMarks: isWhole && tally.seeds >= request.marksFrom,
    replay,
  };
  context.write(summaryText(tally, summary));
  await keepFailures(tally, request, context, engine);
  return end !== "stopped" && isPassed(tally, summary) ? 0 : 1;
}

/** Saves the plans of the failing seeds, and shrinks the first one, each on request. */
async function keepFailures(
  { failed }: Tally,
  { remembers, shrinks, profile, workers, limitMs }: CampaignRequest,
  context: CommandContext,
  engine: Engine,
): Promise<void> {
  const [first] = failed;
  if (first === undefined) return;
  for (const { seed } of remembers ? failed : []) {
    const name = profile.recipe === undefined ? seed : `${seed}-${profile.recipe}`;
    const path = join(context.regressions, `${name}.plan.json`);
    await mkdir(context.regressions, { recursive: true });
    await writeFile(path, engine.toJson(engine.plan(seed, profile)));
    context.write(`saved for the tests: ${relative(".", path)}\n`);
  }
  if (!shrinks || context.signal.aborted) return;
  const source = { kind: "seed", seed: first.seed } as const;
  const request = { source, profile, workers, limitMs, runsMax: 1000, out: undefined };
  await shrinkCommand(request, context);
}
