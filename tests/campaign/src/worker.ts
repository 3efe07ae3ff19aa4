/** The worker thread of a campaign. It runs the jobs that it receives. */

import { parentPort, workerData } from "node:worker_threads";
import type { Profile } from "@holdfast/sim/internal";
import { checkPump, hostPump } from "@holdfast/virtual";
import type { Engine } from "./engine.ts";
import type { Job } from "./job.ts";
import { runJob } from "./run-job.ts";

export interface WorkerStart {
  /** URL of the module that exports the engine. */
  readonly engine: string;
  readonly profile: Profile;
}

const port = parentPort;
if (port === null) throw new Error("worker.js must run as a worker thread");
const start = workerData as WorkerStart;
const { engine } = (await import(start.engine)) as { readonly engine: Engine };
await checkPump(hostPump);

// A rejection here ends the thread, which `WorkerThread` reports.
port.on("message", (job: Job) => {
  void runJob(engine, start.profile, job).then((result) => port.postMessage(result));
});
