/** Runs many seeds on all threads, until the seeds or the time run out or too many have failed. */

import type { RunResult } from "./job.ts";
import { WorkerThread, type WorkerThreadOptions } from "./worker-thread.ts";

export interface CampaignOptions extends WorkerThreadOptions {
  /** First seed. */
  readonly from: number;
  /** Last seed; infinite to run until the time is over. */
  readonly to: number;
  /** Seeds in between that don't run. */
  readonly skipped?: ReadonlySet<number>;
  /** No new seed starts after this time, in ms; infinite to run all seeds. */
  readonly timeMs: number;
  /** Number of threads. */
  readonly workers: number;
  /** No new seed starts after this many failures. */
  readonly failuresMax: number;
  /** Interval of seeds that run twice to check that both runs are equal; 0 for none. */
  readonly twiceEvery: number;
  /** Stops the campaign early. Runs in progress are not reported. */
  readonly signal?: AbortSignal;
}

/**
 * Interval of seeds with `isWatched`. Code that creates resources without the guard's stubs does so
 * in most runs, so a few are enough to find it.
 */
const WATCHED_EVERY = 10;

/** Why a campaign ended. */
export type CampaignEnd = "seeds" | "time" | "failures" | "stopped";

/** Calls `onResult` after each run, in any order. A failed run doesn't reject the promise. */
export async function runCampaign(
  options: CampaignOptions,
  onResult: (seed: number, result: RunResult) => void,
): Promise<CampaignEnd> {
  const { from, to, timeMs, failuresMax, twiceEvery, signal } = options;
  const startedAt = performance.now();
  let next = from;
  let failures = 0;
  const reasonToEnd = (): CampaignEnd | undefined => {
    if (signal?.aborted === true) return "stopped";
    if (failures >= failuresMax) return "failures";
    if (next > to) return "seeds";
    return performance.now() - startedAt >= timeMs ? "time" : undefined;
  };
  const threads = Array.from(
    { length: Math.max(options.workers, 1) },
    () => new WorkerThread(options),
  );
  const work = async (thread: WorkerThread): Promise<void> => {
    while (reasonToEnd() === undefined) {
      const seed = next++;
      if (options.skipped?.has(seed)) continue;
      const twice = twiceEvery > 0 && (seed - from) % twiceEvery === twiceEvery - 1;
      const isWatched = twice || (seed - from) % WATCHED_EVERY === 0;
      const result = await thread.run({ source: { seed }, twice, isWatched });
      if (signal?.aborted === true) return;
      if (result.failure !== undefined) failures++;
      onResult(seed, result);
    }
  };
  const stop = (): void => {
    for (const thread of threads) void thread.close();
  };
  signal?.addEventListener("abort", stop);
  try {
    await Promise.all(threads.map(work));
  } finally {
    signal?.removeEventListener("abort", stop);
    await Promise.all(threads.map((thread) => thread.close()));
  }
  return reasonToEnd() ?? "seeds";
}
