/**
 * Runs the seed that has found a bug without that bug. All hunts of a process share a thread for
 * each engine, because loading and compiling the code takes several times as long as a run.
 */

import type { Job } from "../job.ts";
import type { WorkerThread } from "../worker-thread.ts";
import { withPlantedBuild } from "./planted-build.ts";

/** Time limit of a run in a hunt, which fails after that. */
export const LIMIT_MS = 120_000;

const threads = new Map<string, WorkerThread>();
/** A thread runs one job at a time. */
let previous: Promise<unknown> = Promise.resolve();

/**
 * Unless `original` names a build, the code is built as it is for a bug. So a failure that comes
 * from the way of building is not taken for a find.
 */
export function passesWithoutBug(
  engine: string,
  source: Job["source"],
  original?: URL,
): Promise<boolean> {
  const name = `${original ?? ""}${engine}`;
  const run = async (thread: WorkerThread): Promise<boolean> => {
    const { failure } = await thread.run({ source, twice: false, isWatched: true });
    if (failure === undefined) {
      threads.set(name, thread);
      return true;
    }
    // The thread may have died, and can't start again once its build is deleted.
    threads.delete(name);
    await thread.close();
    return false;
  };
  const start = async (campaign: URL): Promise<boolean> => run(await threadOf(campaign, engine));
  const verdict = previous.then(() => {
    const thread = threads.get(name);
    if (thread !== undefined) return run(thread);
    return original === undefined ? withPlantedBuild({ engine }, start) : start(original);
  });
  previous = verdict.catch(() => {});
  return verdict;
}

async function threadOf(campaign: URL, file: string): Promise<WorkerThread> {
  // The class comes from the build too, because a worker thread loads the code next to it.
  const build = await import(new URL("worker-thread.js", campaign).href);
  const engine = new URL(file, campaign).href;
  return new build.WorkerThread({
    engine,
    profile: {},
    limitMs: LIMIT_MS,
    jobsPerThread: Number.POSITIVE_INFINITY,
  });
}
