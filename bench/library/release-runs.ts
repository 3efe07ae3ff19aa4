/**
 * The row of `release.ts` for schedules: the CPU time of a run among four workers of `share`, with
 * 1,000 schedules that are due together. Both groups of workers run at once, and are due in turns.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { stage, WORKING_TREE } from "@holdfast/compatibility";
import { Child } from "../harness/child.ts";
import { printComparison, type Row } from "../harness/report.ts";
import { median } from "../harness/statistics.ts";
import type { Setup, Usage } from "./runs-user.ts";

type Worker = Child<Setup | "usage", Usage>;

const WORKERS = 4;
const SCHEDULES = 1000;
/** The time in which one group has the machine for its runs. */
const TURN_MS = 4000;
/** In the first rounds the runs leave the member's worker, and V8 compiles the code. */
const WARM_UP_ROUNDS = 4;
const ROUNDS = 8;

/** The words by which `--only` selects the row. */
export const RUNS_WORDS: readonly string[] = ["worker", "run", String(SCHEDULES)];

/** Prints the row. The result is empty if the release in `checkout` has no `share`. */
export async function compareRuns(name: string, checkout: string, dir: string): Promise<Row[]> {
  if (!existsSync(join(checkout, "packages/node/dist/src/share.js"))) return [];
  const groups = [
    await startWorkers(checkout, join(dir, "released-workers"), 0),
    await startWorkers(WORKING_TREE, join(dir, "current-workers"), TURN_MS),
  ];
  const [releasedCpuUs = 0, cpuUs = 0] = await Promise.all(groups.map(cpuUsPerRun));
  await Promise.all(groups.flat().map((worker) => worker.stop()));
  const title = `a run among ${WORKERS} workers, with ${SCHEDULES} due together, µs of CPU time`;
  const target = "target: 1.1 times 0.8";
  printComparison(target, ["this code", name], [[title, [cpuUs, releasedCpuUs]]]);
  return [{ from: "worker", call: "run", callers: SCHEDULES, releasedCpuUs, cpuUs }];
}

async function startWorkers(checkout: string, dir: string, offsetMs: number): Promise<Worker[]> {
  const staged = stage(new URL("..", import.meta.url), checkout, dir);
  const setup = { dir: join(dir, "data"), schedules: SCHEDULES, everyMs: 2 * TURN_MS, offsetMs };
  const workers: Worker[] = [];
  while (workers.length < WORKERS) {
    const worker: Worker = new Child(
      "./runs-user.js",
      [],
      pathToFileURL(`${staged}/library/`).href,
    );
    await worker.ask(setup);
    workers.push(worker);
  }
  return workers;
}

/** The median of the rounds. It measures just before the due times of the group at `nth`. */
async function cpuUsPerRun(workers: readonly Worker[], nth: number): Promise<number> {
  const usages: Usage[] = [];
  while (usages.length <= WARM_UP_ROUNDS + ROUNDS) {
    const sinceDueMs = (Date.now() + 100 - nth * TURN_MS) % (2 * TURN_MS);
    await sleep(2 * TURN_MS - sinceDueMs + 10);
    const all = await Promise.all(workers.map((worker) => worker.ask("usage")));
    const sum = (field: keyof Usage): number => all.reduce((total, one) => total + one[field], 0);
    usages.push({ runs: sum("runs"), cpuUs: sum("cpuUs") });
  }
  const perRun = usages.slice(1).map(({ runs, cpuUs }, round) => {
    const before = usages[round] as Usage;
    return (cpuUs - before.cpuUs) / (runs - before.runs);
  });
  return median(perRun.slice(WARM_UP_ROUNDS));
}
