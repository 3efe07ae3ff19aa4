/** Replays a run and prints what happens in it. */

import { closeSync, openSync, writeSync } from "node:fs";
import type { Failure, Outcome, Profile } from "@holdfast/sim";
import { checkPump, hostPump } from "@holdfast/virtual";
import type { CommandContext } from "./command-context.ts";
import { firstDifference } from "./determinism.ts";
import type { Engine, Observer } from "./engine.ts";
import { outsideRun } from "./guard.ts";
import type { RunResult } from "./job.ts";
import { duration, grouped } from "./number-text.ts";
import { runPlanned } from "./run-job.ts";
import { planOf, type Source } from "./source.ts";
import { WorkerThread } from "./worker-thread.ts";

export interface ReplayRequest {
  readonly source: Source;
  readonly profile: Profile;
  /** Prints only the plan and the result. */
  readonly isBrief: boolean;
  /** Runs it again on another thread and compares the results. */
  readonly isTwice: boolean;
  /** File for the trace. */
  readonly tracePath: string | undefined;
  /** Time limit of the second run, in ms. */
  readonly limitMs: number;
}

/** Resolves with the exit code: 0 if the run passed. */
export async function replay(request: ReplayRequest, context: CommandContext): Promise<number> {
  const { engine } = (await import(context.engine)) as { readonly engine: Engine };
  await checkPump(hostPump);
  const plan = await planOf(engine, request.source, request.profile);
  const print = (line: string): void => context.write(`${line}\n`);
  for (const line of engine.describe(plan)) print(line);
  print("");
  const trace = request.tracePath === undefined ? undefined : new TraceFile(request.tracePath);
  const observer: Observer = {
    ...(request.isBrief ? {} : { narrate: (line: string) => outsideRun(() => print(line)) }),
    ...(trace === undefined ? {} : { record: (line: string) => outsideRun(() => trace.add(line)) }),
  };
  const result = await runPlanned(engine, plan, observer).finally(() => trace?.close());
  if (!request.isBrief) print("");
  for (const line of outcomeLines(result)) print(line);
  if (!request.isTwice) return result.failure === undefined ? 0 : 1;

  const thread = new WorkerThread({ ...request, engine: context.engine, jobsPerThread: 1 });
  const again = await thread.run({ source: { plan }, twice: false, isWatched: true });
  await thread.close();
  const isSame = JSON.stringify(again.outcome) === JSON.stringify(result.outcome);
  print(`twice       ${isSame ? "equal on another thread" : "DIFFERENT on another thread"}`);
  if (!isSame) {
    print(`            hash ${again.outcome?.hash ?? again.failure?.check}`);
    print(`            ${await firstDifference((other) => runPlanned(engine, plan, other))}`);
  }
  return isSame && result.failure === undefined ? 0 : 1;
}

function outcomeLines({ failure, outcome, wallMs }: RunResult): readonly string[] {
  return [
    ...(failure === undefined ? ["passed"] : failureLines(failure)),
    ...(outcome === undefined ? [] : figureLines(outcome)),
    `real time   ${duration(wallMs)}`,
  ];
}

/** Describes a failure in readable lines. */
export function failureLines({ check, message, at, node, stack }: Failure): readonly string[] {
  const where = node === 0 ? "" : `, node ${node}`;
  return [
    `FAILED ${check}`,
    `  at ${at.toFixed(3)} ms${where}: ${message}`,
    ...stack
      .split("\n")
      .filter((line) => /^\s+at /.test(line))
      .map((line) => `    ${line.trim()}`),
  ];
}

function figureLines({ figures, hash, marks }: Outcome): string[] {
  const { operations, recovery } = figures;
  const faults = Object.entries(figures.faults).map(([kind, count]) => `${kind} ${count}`);
  return [
    `hash        ${hash}`,
    `simulated   ${duration(figures.simulatedMs)}, ${grouped(figures.events)} events`,
    `faults      ${faults.length === 0 ? "none" : faults.join(", ")}`,
    `operations  ${operations.ok} ok, ${operations.failed} not applied, ${operations.unknown} unknown`,
    `cluster     ${figures.committed} committed, ${figures.elections} elections, ${figures.starts} starts`,
    `network     ${grouped(figures.packets)} packets, ${grouped(figures.bytes)} bytes`,
    `disks       ${grouped(figures.syncs)} syncs`,
    ...(recovery === undefined ? [] : [recoveryLine(recovery)]),
    `marks       ${marks.length} reached`,
  ];
}

function recoveryLine(recovery: NonNullable<Outcome["figures"]["recovery"]>): string {
  const [leader, commit, caughtUp] = [recovery.leader, recovery.commit, recovery.caughtUp].map(
    (timeouts) => timeouts.toFixed(2),
  );
  const after = `leader after ${leader}, commit after ${commit}, all caught up after ${caughtUp}`;
  return `recovery    ${after} longest election timeouts`;
}

/** Written during the run, so that a run that hangs leaves a trace too. */
class TraceFile {
  readonly #file: number;
  #lines: string[] = [];

  constructor(path: string) {
    this.#file = openSync(path, "w");
  }

  add(line: string): void {
    this.#lines.push(line);
    if (this.#lines.length >= 1000) this.#flush();
  }

  close(): void {
    this.#flush();
    closeSync(this.#file);
  }

  #flush(): void {
    writeSync(this.#file, this.#lines.map((line) => `${line}\n`).join(""));
    this.#lines = [];
  }
}
