/** Runs jobs in a worker thread, because only another thread can end a step that never returns. */

import { on } from "node:events";
import { Worker } from "node:worker_threads";
import type { Program } from "../go/build.ts";
import { NoVerdict } from "../no-verdict.ts";
import type { Jobs } from "./jobs.ts";

/** The watchdog counts its checks instead of time, so a laptop may sleep during a search. */
const IDLE_CHECKS_MAX = 20;

/** What a worker starts with. */
export interface WorkerData {
  readonly program: Program;
  /** A shared counter of the worker's steps. */
  readonly steps: Int32Array;
}

/** A message from a worker. */
export type Answer =
  | { readonly kind: "result"; readonly value: unknown }
  | { readonly kind: "done" }
  | { readonly kind: "no-verdict"; readonly message: string };

type Result<Name extends keyof Jobs> = ReturnType<Jobs[Name]> extends Iterable<infer T> ? T : never;

/** Runs one job at a time. Its thread starts with the first job, and lasts until `stop`. */
export class Runner {
  readonly #data: WorkerData;
  readonly #checkMs: number;
  #worker: Worker | undefined;

  constructor(program: Program, checkMs = 1000) {
    this.#data = { program, steps: new Int32Array(new SharedArrayBuffer(4)) };
    this.#checkMs = checkMs;
  }

  /** Resolves with the job's results. If the signal aborts, those are the results so far. */
  async run<Name extends keyof Jobs>(
    name: Name,
    args: Parameters<Jobs[Name]>,
    { signal, onResult }: { signal?: AbortSignal; onResult?: (result: Result<Name>) => void } = {},
  ): Promise<Result<Name>[]> {
    this.#worker ??= new Worker(new URL("./worker.js", import.meta.url), {
      workerData: this.#data,
    });
    this.#worker.postMessage({ name, args });
    const watchdog = this.#watch(this.#worker);
    const results: Result<Name>[] = [];
    try {
      for await (const [answer] of on(this.#worker, "message", { signal }) as AsyncIterable<
        [Answer]
      >) {
        if (answer.kind === "done") break;
        if (answer.kind === "no-verdict") throw new NoVerdict(answer.message);
        results.push(answer.value as Result<Name>);
        onResult?.(answer.value as Result<Name>);
      }
    } catch (error) {
      await this.stop();
      if (!signal?.aborted) throw explained(error);
    } finally {
      clearInterval(watchdog);
    }
    return results;
  }

  /** Ends the thread. A later job starts a new one. */
  async stop(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.on("error", () => undefined).terminate();
  }

  #watch(worker: Worker): NodeJS.Timeout {
    let [seen, idleChecks] = [0, 0];
    return setInterval(() => {
      const steps = Atomics.load(this.#data.steps, 0);
      [seen, idleChecks] = [steps, steps === seen ? idleChecks + 1 : 0];
      if (idleChecks !== IDLE_CHECKS_MAX) return;
      const message =
        "A server is in an endless loop. Look for a goto, or for goroutines that wake each other without ever sleeping";
      worker.emit("error", new NoVerdict(message));
    }, this.#checkMs);
  }
}

function explained(error: unknown): unknown {
  if ((error as NodeJS.ErrnoException).code !== "ERR_WORKER_OUT_OF_MEMORY") return error;
  return new NoVerdict(
    "A run doesn't fit in memory. Look for a log or a message that keeps growing",
  );
}
