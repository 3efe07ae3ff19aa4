/** The machine of the recipe `waits`: a queue of jobs for each worker. */

import { machine } from "@holdfast/cluster";
import type { ClusterHandle } from "@holdfast/cluster/internal";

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

export type OfficeHandle = ClusterHandle<Office, Commands, Queries>;

/** `onReport` is called for each evaluation of `report`. */
export function officeOf(onReport: (costMs: number) => void): unknown {
  const commands: Commands = {
    add: ({ jobs }, queue) => void jobs.set(queue, (jobs.get(queue) ?? 0) + 1),
    take: ({ jobs }, queue) => void jobs.delete(queue),
    beat: (state) => ++state.beats,
  };
  const queries: Queries = {
    pending: ({ jobs }, queue) => jobs.get(queue) ?? 0,
    report({ jobs }, { queue, costMs }) {
      onReport(costMs);
      return Uint8Array.of(jobs.get(queue) ?? 0);
    },
  };
  return machine({ state: (): Office => ({ jobs: new Map(), beats: 0 }), commands, queries });
}
