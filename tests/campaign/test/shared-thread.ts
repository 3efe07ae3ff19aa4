/** One thread for the runs of all workloads: a new one compiles for as long as 20 seeds take. */

import { after } from "node:test";
import type { Job, RunResult } from "../src/job.ts";
import { WorkerThread } from "../src/worker-thread.ts";
import type { AnyPlan } from "./any-engine.ts";

const thread = new WorkerThread({
  engine: new URL("./any-engine.js", import.meta.url).href,
  profile: {},
  // Beside tests in real time, a simulation may get only a tenth of a core.
  limitMs: 400_000,
  jobsPerThread: 1000,
});
after(() => thread.close());

export function runOnThread(
  workload: AnyPlan["workload"],
  plan: unknown,
  how: Omit<Job, "source">,
): Promise<RunResult> {
  // Threads pass a plan on without looking at it.
  return thread.run({ source: { plan: { workload, plan } as never }, ...how });
}
