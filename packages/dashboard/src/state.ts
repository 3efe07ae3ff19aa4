/** Everything that the page knows about the cluster, in one place. Only `page.ts` changes it. */

import type { ClusterEvent, ScheduleTotals, WorkProblem } from "@holdfast/server";
import type { Cluster } from "./cluster.ts";

export interface PageState {
  /** Undefined until the first view arrives. */
  cluster: Cluster | undefined;
  /** Newest first. */
  events: readonly ClusterEvent[];
  problems: readonly WorkProblem[];
  /** Undefined until a member has counted its schedules. */
  totals: ScheduleTotals | undefined;
  /** When the latest view arrived, by `performance.now()`. */
  heardAt: number;
  /** No view has arrived for a while. */
  isSilent: boolean;
  /** Index of the log entry under the pointer. */
  pointedEntry: number | undefined;
  /** Unix time of the second under the pointer in a chart. */
  pointedSecond: number | undefined;
}

const EVENTS_MAX = 200;

export function initialState(): PageState {
  return {
    cluster: undefined,
    events: [],
    problems: [],
    totals: undefined,
    heardAt: performance.now(),
    isSilent: false,
    pointedEntry: undefined,
    pointedSecond: undefined,
  };
}

/** Adds an event, newest first. Events that were sent before are dropped. */
export function addEvent(
  events: readonly ClusterEvent[],
  event: ClusterEvent,
): readonly ClusterEvent[] {
  if (events.some(({ id }) => id === event.id)) return events;
  const later = events.findIndex(({ at }) => at <= event.at);
  return events.toSpliced(later === -1 ? events.length : later, 0, event).slice(0, EVENTS_MAX);
}

/** The servers' time now, in unix ms. It stops when the connection is lost. */
export function clusterTime(state: PageState, now: number): number {
  const { cluster, heardAt, isSilent } = state;
  return (cluster?.at ?? 0) + (isSilent ? 0 : Math.max(0, now - heardAt));
}
