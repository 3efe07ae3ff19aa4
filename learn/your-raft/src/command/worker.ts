/** The thread behind a `Runner`. */

import { parentPort, workerData } from "node:worker_threads";
import { goSubject } from "../go/go-server.ts";
import { NoVerdict } from "../no-verdict.ts";
import { Jobs } from "./jobs.ts";
import type { Answer, WorkerData } from "./runner.ts";

const { program, steps }: WorkerData = workerData;
const onStep = (): void => void Atomics.add(steps, 0, 1);
const jobs = new Jobs(
  goSubject(program, { onStep }),
  (environment) => goSubject(program, { onStep, isFresh: true, environment }),
  process.env,
);
const answer = (message: Answer): void => parentPort?.postMessage(message);

parentPort?.on("message", ({ name, args }: { name: keyof Jobs; args: unknown[] }) => {
  try {
    for (const value of Reflect.apply(jobs[name], jobs, args)) answer({ kind: "result", value });
    answer({ kind: "done" });
  } catch (error) {
    if (!(error instanceof NoVerdict)) throw error;
    answer({ kind: "no-verdict", message: error.message });
  }
});
