/** Shrinks the plan of a failing run, and writes it to a file that can be replayed. */

import { writeFile } from "node:fs/promises";
import type { Failure, Plan, Profile } from "@holdfast/sim";
import { type ShrinkProgress, shrink } from "@holdfast/sim";
import type { CommandContext } from "./command-context.ts";
import type { Engine } from "./engine.ts";
import { counted, duration } from "./number-text.ts";
import { failureLines } from "./replay-command.ts";
import { NOT_DETERMINISTIC } from "./run-job.ts";
import { planOf, replayCommand, type Source } from "./source.ts";
import { WorkerThread } from "./worker-thread.ts";

export interface ShrinkRequest {
  readonly source: Source;
  readonly profile: Profile;
  /** Number of threads. */
  readonly workers: number;
  /** Maximum number of runs. */
  readonly runsMax: number;
  /** Time limit of a run, in ms. A run that takes longer fails. */
  readonly limitMs: number;
  /** File for the plan. Default `holdfast-sim-SEED.plan.json`. */
  readonly out: string | undefined;
}

/** Resolves with the exit code: 0 if a plan that fails was written, 1 if the run passes. */
export async function shrinkCommand(
  request: ShrinkRequest,
  context: CommandContext,
): Promise<number> {
  const { engine } = (await import(context.engine)) as { readonly engine: Engine };
  const plan = await planOf(engine, request.source, request.profile);
  const threads = new WorkerPool(request, context);
  const stop = (): void => void threads.close();
  context.signal.addEventListener("abort", stop);
  try {
    return await shrinkOn(threads, plan, { engine, request, context });
  } finally {
    context.signal.removeEventListener("abort", stop);
    await threads.close();
  }
}

interface ShrinkContext {
  readonly engine: Engine;
  readonly request: ShrinkRequest;
  readonly context: CommandContext;
}

async function shrinkOn(
  threads: WorkerPool,
  plan: Plan,
  { engine, request, context }: ShrinkContext,
): Promise<number> {
  const print = (line: string): void => context.write(`${line}\n`);
  const replay = replayCommand(context.command, request.source, request.profile);
  const failure = await threads.failureOf(plan, true);
  if (failure === undefined) {
    print(`nothing to shrink, the run passes: ${replay}`);
    return 1;
  }
  const progress = new ShrinkStatus(context);
  const shrunk = await shrink({
    plan,
    failure,
    run: (candidate) => threads.failureOf(candidate, failure.check === NOT_DETERMINISTIC),
    runsMax: request.runsMax,
    width: request.workers,
    onProgress: (step) => progress.show(step),
  });
  progress.clear();
  if (context.signal.aborted) return 1;
  const path = request.out ?? `holdfast-sim-${plan.seed.replaceAll(/[^\w.-]/g, "_")}.plan.json`;
  await writeFile(path, engine.toJson(shrunk.plan));
  for (const line of engine.describe(shrunk.plan)) print(line);
  print("");
  for (const line of failureLines(shrunk.failure)) print(line);
  const end = shrunk.isMinimal ? "it can't be smaller" : "stopped at the limit of runs";
  print("");
  print(`${sizeOf(plan)} became ${sizeOf(shrunk.plan)} in ${counted(shrunk.runs, "run")}: ${end}`);
  print(`replay: ${context.command} --plan ${path}`);
  return 0;
}

/** Describes the size of a plan. */
function sizeOf({ faults, nodes, load, safetyMs }: Plan): string {
  const parts = [
    counted(faults.length, "fault"),
    counted(nodes, "node"),
    counted(load.clients, "client"),
    duration(safetyMs),
  ];
  return parts.join(", ");
}

/** Runs each candidate on a free thread. */
class WorkerPool {
  readonly #all: WorkerThread[];
  readonly #free: WorkerThread[];
  readonly #signal: AbortSignal;

  constructor({ workers, profile, limitMs }: ShrinkRequest, { engine, signal }: CommandContext) {
    this.#signal = signal;
    const options = { engine, profile, limitMs, jobsPerThread: 2000 };
    this.#all = Array.from({ length: Math.max(workers, 1) }, () => new WorkerThread(options));
    this.#free = [...this.#all];
  }

  async failureOf(plan: Plan, twice: boolean): Promise<Failure | undefined> {
    if (this.#signal.aborted) return undefined;
    const thread = this.#free.pop();
    if (thread === undefined) throw new RangeError("More candidates at a time than threads");
    const { failure } = await thread.run({ source: { plan }, twice, isWatched: true });
    this.#free.push(thread);
    return failure;
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.map((thread) => thread.close()));
  }
}

const SHOW_MS = 200;

/** Shows progress: one updated line on a terminal, else a line for each step. */
class ShrinkStatus {
  readonly #context: CommandContext;
  #at = 0;
  #step = "";

  constructor(context: CommandContext) {
    this.#context = context;
  }

  show({ step, runs, plan }: ShrinkProgress): void {
    const { screen } = this.#context;
    const line = `shrinking: ${step} | ${counted(runs, "run")} | ${sizeOf(plan)}`;
    if (!screen.isTerminal) {
      if (step !== this.#step) screen.write(`${line}\n`);
      this.#step = step;
      return;
    }
    const now = performance.now();
    if (now - this.#at < SHOW_MS) return;
    this.#at = now;
    screen.write(`\r${line.slice(0, screen.width - 1)}\x1b[K`);
  }

  clear(): void {
    const { screen } = this.#context;
    if (screen.isTerminal) screen.write("\r\x1b[K");
  }
}
