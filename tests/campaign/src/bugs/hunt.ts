/** Hunts for a planted bug: runs a campaign with a build that has the bug. */

import type { Failure, Profile } from "@holdfast/sim";
import type { runCampaign } from "../campaign.ts";
import { type CoveringTest, DEFAULT_ENGINE, type PlantedBug } from "./bug.ts";
import { testFails } from "./covering-test.ts";
import { withPlantedBuild } from "./planted-build.ts";
import { LIMIT_MS, passesWithoutBug } from "./without-bug.ts";

export interface HuntOptions {
  /** First seed. */
  readonly from: number;
  /** A seed that has found the bug before. The others run only if it doesn't find the bug again. */
  readonly kept?: number | undefined;
  /** Maximum number of seeds. Default: `seedsMax` of the bug, or none if a test covers it. */
  readonly seedsMax?: number;
  /** Number of threads. */
  readonly workers: number;
  /** Limits the plans. Default: all plans, or those of the bug's recipe. */
  readonly profile?: Profile;
  /** A build without the bug. Default: a new one. */
  readonly original?: URL;
}

/**
 * - `found`: an expected check failed.
 * - `survived`: no seed failed.
 * - `unexpected`: another check failed. Find out why, then add it to the bug's `expect`.
 * - `unrelated`: the seed also fails without the bug.
 */
export type Verdict = "found" | "survived" | "unexpected" | "unrelated";

export interface Hunt {
  readonly bug: PlantedBug;
  readonly verdict: Verdict;
  /** Number of seeds that ran. */
  readonly seeds: number;
  /** The first seed that failed; undefined if the bug survived, or a test was run. */
  readonly catch?: { readonly seed: number; readonly failure: Failure };
}

/** Rejects with `PlantError` if the bug no longer fits the compiled code. */
export async function runBug(bug: PlantedBug, given: HuntOptions): Promise<Hunt> {
  const { recipe, engine = DEFAULT_ENGINE, coveredBy } = bug;
  if (coveredBy !== undefined && given.seedsMax === undefined) return await runTest(bug, coveredBy);
  const profile = { ...(recipe === undefined ? {} : { recipe }), ...given.profile };
  const options = { ...given, profile, engine };
  const { from, kept } = options;
  const to = from + (options.seedsMax ?? bug.seedsMax) - 1;
  const judge = async (caught: Catch, seeds: number): Promise<Hunt> => {
    const passes = await passesWithoutBug(engine, { seed: caught.seed, profile }, given.original);
    return { bug, verdict: verdictOn(bug, caught, passes), seeds, catch: caught };
  };
  return await withPlantedBuild(bug, async (campaign) => {
    if (kept !== undefined) {
      const again = await firstFailure(campaign, kept, { ...options, from: kept, workers: 1 });
      const hunt = again && (await judge(again, 1));
      if (hunt !== undefined && hunt.verdict !== "unexpected") return hunt;
    }
    const caught = await firstFailure(campaign, to, options);
    if (caught === undefined) return { bug, verdict: "survived", seeds: to - from + 1 };
    return await judge(caught, caught.seed - from + 1);
  });
}

async function runTest(bug: PlantedBug, test: CoveringTest): Promise<Hunt> {
  if (!(await testFails(test, bug))) return { bug, verdict: "survived", seeds: 0 };
  return { bug, verdict: (await testFails(test)) ? "unrelated" : "found", seeds: 0 };
}

function verdictOn({ expect }: PlantedBug, { failure }: Catch, passesOtherwise: boolean): Verdict {
  if (!passesOtherwise) return "unrelated";
  return expect.some((start) => failure.check.startsWith(start)) ? "found" : "unexpected";
}

type Catch = NonNullable<Hunt["catch"]>;

/** Returns the lowest failing seed, which doesn't depend on the number of threads. */
async function firstFailure(
  campaign: URL,
  to: number,
  { engine, from, workers, profile = {} }: HuntOptions & { readonly engine: string },
): Promise<Catch | undefined> {
  let first: Catch | undefined;
  // Import this from the build too, because worker threads load the code next to it.
  const build = (await import(new URL("campaign.js", campaign).href)) as {
    readonly runCampaign: typeof runCampaign;
  };
  await build.runCampaign(
    {
      engine: new URL(engine, campaign).href,
      profile,
      from,
      to,
      workers,
      timeMs: Number.POSITIVE_INFINITY,
      limitMs: LIMIT_MS,
      jobsPerThread: 1000,
      failuresMax: 1,
      twiceEvery: 0,
    },
    (seed, { failure }) => {
      if (failure !== undefined && (first === undefined || seed < first.seed)) {
        first = { seed, failure };
      }
    },
  );
  return first;
}
