/** The machine of the recipe `waits`: a queue of jobs for each worker. */

import type { ClusterHandle } from "@holdfast/library";
import { machine } from "@holdfast/library";
import type { Application } from "../application.ts";
import { PATIENT } from "../checks/checker.ts";
import type { Program } from "../world/program.ts";
import type { Host } from "../world/world.ts";

interface Office {
  readonly jobs: Map<string, number>;
  beats: number;
}

type Commands = {
  add(state: Office, queue: string): void;
  take(state: Office, queue: string): void;
  /** Changes no queue. */
  beat(state: Office): number;
};

type Queries = {
  pending(state: Office, queue: string): number;
  /** Like `pending`, but it takes this much CPU time, and its answer can be changed in place. */
  report(state: Office, input: { readonly queue: string; readonly costMs: number }): Uint8Array;
};

type OfficeHandle = ClusterHandle<Office, Commands, Queries>;

/** The evaluations of the query `report` on all members, and their CPU time. */
export type Reports = Record<"count" | "ms", number>;

/**
 * Each evaluation of `report` takes the CPU time of the host, and is added to `reports`.
 * `onBeat` gets the result of each `beat` while the host applies it.
 */
export function officeOf(
  host: Host,
  reports: Reports,
  onBeat?: (beats: number) => void,
): Application {
  const commands: Commands = {
    add: ({ jobs }, queue) => void jobs.set(queue, (jobs.get(queue) ?? 0) + 1),
    take: ({ jobs }, queue) => void jobs.delete(queue),
    beat(state) {
      onBeat?.(state.beats + 1);
      return ++state.beats;
    },
  };
  const queries: Queries = {
    pending: ({ jobs }, queue) => jobs.get(queue) ?? 0,
    report({ jobs }, { queue, costMs }) {
      reports.count++;
      reports.ms += costMs;
      host.program?.process.spend(costMs);
      return Uint8Array.of(jobs.get(queue) ?? 0);
    },
  };
  const state = (): Office => ({ jobs: new Map(), beats: 0 });
  return machine({ state, commands, queries }) as unknown as Application;
}

/** The calls of the machine. The signal ends watches. */
export function callsOf(program: Program, signal?: AbortSignal): ReturnType<OfficeHandle["with"]> {
  const handle = program.cluster as unknown as OfficeHandle;
  return handle.with({ ...PATIENT, ...(signal && { signal }) });
}
