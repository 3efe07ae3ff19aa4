/** Runs jobs on a worker thread. If the thread dies or hangs, only the current job fails. */

import { Worker } from "node:worker_threads";
import type { Profile } from "@holdfast/sim";
import { failedRun, type Job, type RunResult } from "./job.ts";
import type { WorkerStart } from "./worker.ts";

export interface WorkerThreadOptions {
  /** URL of the module that exports the engine. */
  readonly engine: string;
  readonly profile: Profile;
  /** Time limit of a job, in ms. After that the thread is killed. */
  readonly limitMs: number;
  /** The thread is replaced after this many jobs, to free memory that earlier runs still hold. */
  readonly jobsPerThread: number;
  /** Results say which lines of the product have run, which makes runs slower. */
  readonly hasCoverage?: boolean;
}

/** A thread that needs more memory dies, before the machine runs out of it. */
const HEAP_MAX_MB = 2048;

/** A worker thread that runs one job at a time, and is replaced when it dies. */
export class WorkerThread {
  readonly #options: WorkerThreadOptions;
  #worker: Worker | undefined;
  #jobs = 0;

  constructor(options: WorkerThreadOptions) {
    this.#options = options;
  }

  /**
   * Runs a job; the previous one must have finished. Never rejects: if the thread dies, it fails.
   */
  async run(job: Job): Promise<RunResult> {
    if (this.#jobs++ % this.#options.jobsPerThread === 0) await this.close();
    this.#worker ??= this.#start();
    const { result, isUsable } = await ask(this.#worker, job, this.#options.limitMs);
    if (!isUsable) await this.close();
    return result;
  }

  /** Kills the thread. */
  async close(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.terminate();
  }

  #start(): Worker {
    const { engine, profile, hasCoverage = false } = this.#options;
    const workerData: WorkerStart = { engine, profile, hasCoverage };
    const worker = new Worker(new URL("./worker.js", import.meta.url), {
      workerData,
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MAX_MB },
    });
    // Only the timer of a job keeps the process alive.
    worker.unref();
    // Ignore errors of a thread that is being killed.
    return worker.on("error", () => {});
  }
}

interface Answer {
  readonly result: RunResult;
  readonly isUsable: boolean;
}

function ask(worker: Worker, job: Job, limitMs: number): Promise<Answer> {
  const startedAt = performance.now();
  return new Promise((resolve) => {
    const end = (answer: Answer): void => {
      clearTimeout(timer);
      worker.off("message", onMessage).off("error", onError).off("exit", onExit);
      resolve(answer);
    };
    const broken = (check: string, message: string, stack?: string): void =>
      end({
        result: failedRun(check, message, performance.now() - startedAt, stack),
        isUsable: false,
      });
    const onMessage = (result: RunResult): void => end({ result, isUsable: true });
    const onError = (error: Error): void =>
      broken("campaign: thread died", String(error), error.stack);
    const onExit = (code: number): void => broken("campaign: thread died", `Exit code ${code}`);
    const timer = setTimeout(() => {
      broken("campaign: run took too long", `Killed after ${limitMs} ms of real time`);
    }, limitMs);
    worker.on("message", onMessage).on("error", onError).on("exit", onExit);
    worker.postMessage(job);
  });
}
