/** The worker thread of a campaign. It runs the jobs that it receives. */

import { parentPort, workerData } from "node:worker_threads";
import type { Profile } from "@holdfast/sim";
import { recordCoverage } from "./coverage/recorder.ts";
import type { Engine } from "./engine.ts";
import type { Job } from "./job.ts";

export interface WorkerStart {
  /** URL of the module that exports the engine. */
  readonly engine: string;
  readonly profile: Profile;
  readonly hasCoverage: boolean;
}

const port = parentPort;
if (port === null) throw new Error("worker.js must run as a worker thread");
const start = workerData as WorkerStart;
const takeCoverage = start.hasCoverage ? await recordCoverage() : undefined;
// These load the product, which must wait until coverage is being recorded.
const { checkPump, hostPump } = await import("@holdfast/virtual");
const { runJob } = await import("./run-job.ts");
const { engine } = (await import(start.engine)) as { readonly engine: Engine };
await checkPump(hostPump);

// A rejection here ends the thread, which `WorkerThread` reports.
port.on("message", (job: Job) => {
  void runJob(engine, start.profile, job).then(async (result) => {
    port.postMessage(takeCoverage ? { ...result, reached: await takeCoverage() } : result);
  });
});
