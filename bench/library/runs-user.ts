/**
 * A worker for `release-runs.ts`, which declares many schedules that are due together. All workers
 * have the same arguments, like those of a process manager, so the setup comes as a message.
 */

import { share } from "holdfast";

export interface Setup {
  readonly dir: string;
  readonly schedules: number;
  /** The runs are due this long after each multiple of `everyMs`. */
  readonly offsetMs: number;
  readonly everyMs: number;
}

/** Both count from the start of the process. */
export interface Usage {
  readonly runs: number;
  readonly cpuUs: number;
}

let runs = 0;

async function declare({ dir, schedules, offsetMs, everyMs }: Setup): Promise<void> {
  const cluster = await share({ dir });
  const nextRun = (after: Date): Date =>
    new Date((Math.floor((after.getTime() - offsetMs) / everyMs) + 1) * everyMs + offsetMs);
  for (let nth = 0; nth < schedules; nth++)
    cluster.schedule(`tenant-${nth}`, { nextRun }, () => void runs++);
  await cluster.schedules.list({ timeoutMs: 30_000 });
}

process.on("message", async (request: Setup | "usage") => {
  if (request !== "usage") await declare(request);
  const { user, system } = process.cpuUsage();
  process.send?.({ runs, cpuUs: user + system } satisfies Usage);
});
process.on("disconnect", () => process.exit());
