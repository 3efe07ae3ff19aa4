/** Turns the history of a schedule into a strip of bars, and into a table. */

import type { PastRun, SchedulesPage } from "@holdfast/server";
import type { Bar, Cell, JobButton, Table } from "./table.ts";
import { counted, formatDate, formatDuration, formatMs } from "./words.ts";

export type Schedule = SchedulesPage["first"][number];
/** What says which retries are waiting or running. */
type Retries = Pick<Schedule, "run" | "retries">;

/** A history has this many rows of any outcome. Older rows are failures, with gaps between them. */
const NEWEST_ROWS = 30;
const STOPS = {
  "time-limit": "cut short by its time limit",
  cancel: "canceled",
  signal: "cut short by its signal",
} as const;

/** Oldest first. */
export function barsOf(runs: readonly PastRun[]): readonly Bar[] {
  const longestMs = Math.max(1, ...runs.map((run) => msOf(run) ?? 0));
  const bars = runs.map((run, nth): Bar => {
    const ms = msOf(run);
    const facts = [run.outcome, remarkOn(run), ms === undefined ? "" : tookText(ms)];
    return {
      kind: run.outcome !== "failed" || needsRetry(run) ? run.outcome : "made-up",
      // A failed run includes the waits between its attempts, and would flatten all other bars.
      height: Math.sqrt((ms ?? 0) / longestMs),
      isOld: nth >= NEWEST_ROWS,
      title: `${formatDate(run.dueAt)}: ${facts.filter(Boolean).join(", ")}`,
    };
  });
  return bars.reverse();
}

/** A row for each run, and one for its error. */
export function runTable(
  schedule: Retries & Pick<Schedule, "name">,
  runs: readonly PastRun[],
): Table {
  const rows = runs.flatMap((run): Table["rows"] => {
    const isNewest = runs.find(({ dueAt }) => dueAt === run.dueAt) === run;
    const canRetry = isNewest && run.outcome === "failed" && run.succeededAt === undefined;
    const buttons = canRetry ? [retryButton(schedule, run.dueAt)] : [];
    // A canceled run is not an open failure, so there is nothing to dismiss.
    if (isNewest && needsRetry(run) && run.stoppedBy !== "cancel")
      buttons.push({ action: "dismiss", label: "Dismiss", dueAt: run.dueAt });
    const row = [...factsOf(run), { job: schedule.name, buttons }];
    if (run.error === null) return [row];
    const detail = run.outcome === "ok" ? `An earlier attempt failed: ${run.error}` : run.error;
    return [row, [{ text: "", detail }]];
  });
  const dropped = runs.at(-1)?.droppedFailures ?? 0;
  const gap = `Older rows were dropped, with ${counted(dropped, "failure", "failures")} among them.`;
  const usual = dropped > 0 ? gap : "";
  return {
    heads: [
      ["Due", "fact"],
      ["Outcome", "fact"],
      ["Took", "fact"],
      ["Process", "key"],
      ["", "actions"],
    ],
    rows,
    count: "",
    note: runs.length === 0 ? "No run has ended yet." : usual,
  };
}

/** Whether a run has failed, and has neither succeeded later nor been dismissed. */
export function needsRetry({ outcome, succeededAt, dismissedAt }: PastRun): boolean {
  return outcome === "failed" && succeededAt === undefined && dismissedAt === undefined;
}

/** It names its time, so a second click can't repeat an older failure than the user has meant. */
export function retryButton({ run, retries = [] }: Retries, dueAt: number | undefined): JobButton {
  if (dueAt === undefined) return { action: "retry", label: "Retry", isDisabled: true };
  const isDisabled = retries.includes(dueAt) || (run?.dueAt === dueAt && run.retryAt === null);
  const title = `Repeat the run for ${formatDate(dueAt)}`;
  return { action: "retry", label: "Retry", isDisabled, dueAt, title };
}

function factsOf(run: PastRun): readonly Cell[] {
  const { dueAt, outcome, beganAt, attempts, holder } = run;
  const ms = msOf(run);
  const began = beganAt === null ? "" : `from ${formatDate(beganAt)}`;
  return [
    formatDate(dueAt),
    { text: outcome, detail: remarkOn(run), isTrouble: needsRetry(run) },
    { text: ms === undefined ? "" : tookText(ms), detail: began },
    { text: holder ?? "", detail: attempts > 0 ? counted(attempts, "attempt", "attempts") : "" },
  ];
}

function remarkOn(run: PastRun): string {
  const { dueAt, lastDueAt = dueAt, isRetry, stoppedBy, succeededAt, dismissedAt } = run;
  const remarks = [
    lastDueAt !== dueAt && `through ${formatDate(lastDueAt)}`,
    isRetry && "retry",
    stoppedBy && STOPS[stoppedBy],
    succeededAt !== undefined && "succeeded later",
    dismissedAt !== undefined && "dismissed",
  ];
  return remarks.filter(Boolean).join(", ");
}

function msOf({ beganAt, endedAt }: PastRun): number | undefined {
  return beganAt === null || endedAt === null ? undefined : Math.max(0, endedAt - beganAt);
}

function tookText(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  return ms < 120_000 ? formatMs(ms) : formatDuration(ms);
}
