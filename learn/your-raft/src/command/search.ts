/** Spreads numbered jobs over workers. The result is the same for any number of workers. */

import type { Plan } from "../world/plan.ts";
import type { Outcome } from "./jobs.ts";

/** If the first runs all exhaust their steps, more runs would only waste time. */
const UNDECIDED_AT_START_MAX = 3;

/** How far a search has come. */
export interface Tally {
  runs: number;
  /** How many of the runs have no verdict. */
  undecided: number;
  /** The plan of the last run, if that has failed. */
  failing?: Plan;
}

/** What to search with. */
export interface Search<Worker> {
  readonly workers: readonly Worker[];
  readonly runsMax: number;
  /** Runs the job with a number from 0. It must end soon after the signal aborts. */
  job(worker: Worker, number: number, signal: AbortSignal): Promise<Outcome[]>;
  onProgress(tally: Tally): void;
}

/** Counts the runs in the order of their jobs, up to the first failure or the interrupt. */
export async function search<Worker>(
  { workers, runsMax, job, onProgress }: Search<Worker>,
  interrupt: AbortSignal,
): Promise<Tally> {
  const tally: Tally = { runs: 0, undecided: 0 };
  const isOver = (): boolean =>
    tally.failing !== undefined ||
    tally.runs === runsMax ||
    (tally.runs === UNDECIDED_AT_START_MAX && tally.undecided === tally.runs);
  const end = new AbortController();
  const jobs: Promise<Outcome[]>[] = [];
  let started = 0;
  const work = async (worker: Worker): Promise<void> => {
    const signal = AbortSignal.any([interrupt, end.signal]);
    while (!signal.aborted && started < runsMax) {
      jobs.push(job(worker, started++, signal));
      // This waits before the loop below does, so the next job is queued before that loop looks.
      await jobs.at(-1);
    }
  };
  // A job's error is thrown below, when it is that job's turn.
  const working = Promise.allSettled(workers.map(work));
  try {
    while (jobs.length > 0 && !isOver()) {
      for (const outcome of (await jobs.shift()) ?? []) if (!isOver()) count(tally, outcome);
      onProgress(tally);
    }
  } finally {
    end.abort();
    await working;
  }
  return tally;
}

function count(tally: Tally, { plan, verdict }: Outcome): void {
  tally.runs++;
  if (verdict === "none") tally.undecided++;
  if (verdict === "failed") tally.failing = plan;
}
