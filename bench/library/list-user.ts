/** A member for `release-list.ts`. It answers "list" with the CPU time of one list, in µs. */

import { setTimeout as sleep } from "node:timers/promises";
import { type Cluster, open } from "holdfast";

export interface ListSetup {
  readonly dir: string;
  readonly schedules: number;
}

const FAILURES = 3;
const LISTS = 20;
const PATIENT = { timeoutMs: 60_000 };

let cluster: Cluster | undefined;

async function failAll({ dir, schedules }: ListSetup): Promise<Cluster> {
  const member = await open({ dir, log: { debug() {}, info() {}, warn() {}, error() {} } });
  const times = Array.from({ length: FAILURES }, (_, nth) => Date.now() + 2000 + nth);
  const nextRun = (after: Date): Date => new Date(times.find((at) => at > +after) ?? 4e12);
  const fail = (): Promise<never> => Promise.reject(new Error("The database is down"));
  for (let nth = 0; nth < schedules; nth++)
    member.schedule(`tenant-${nth}`, { nextRun }, fail, { attempts: 1, missed: "all" });
  while ((await member.schedules.list(PATIENT)).some((one) => one.failedRuns < FAILURES))
    await sleep(500);
  return member;
}

process.on("message", async (request: ListSetup | "list") => {
  if (request !== "list") cluster = await failAll(request);
  const before = process.cpuUsage();
  for (let nth = 0; nth < LISTS; nth++) await cluster?.schedules.list(PATIENT);
  const { user, system } = process.cpuUsage(before);
  process.send?.((user + system) / LISTS);
});
process.on("disconnect", () => process.exit());
