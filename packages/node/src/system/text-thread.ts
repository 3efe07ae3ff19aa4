/** Starts a thread from source text, which survives bundlers and loads without libuv's pool. */

import { Worker } from "node:worker_threads";

/** Throws if the process may not have another thread. */
export function startThread(source: string, workerData?: unknown): Worker {
  // Without the application's flags and NODE_OPTIONS, which may preload its modules, and without
  // pipes to its streams.
  const alone = { execArgv: [], env: {}, stdout: true, stderr: true };
  // Node 26 would reserve 512 MiB for the thread's code, and abort if `ulimit -d` forbids that.
  const resourceLimits = { codeRangeSizeMb: 16 };
  return new Worker(source, { eval: true, workerData, resourceLimits, ...alone });
}
