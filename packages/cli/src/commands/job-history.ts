/** `holdfast jobs history`: what became of each due time. */

import type { PastRun } from "@holdfast/node";
import { duration, needsRetry, openFailuresIn, shown } from "@holdfast/node";
import type { Command } from "../program/command.ts";
import { jsonOf } from "../program/json.ts";
import { cell, printLine, table } from "../program/output.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";
import { dueText } from "./due-times.ts";
import { checkJobName, counted, STOPS, utc } from "./jobs.ts";

const HEADER = ["due", "outcome", "began", "took", "attempts", "process", "error"];

export const jobsHistory: Command = {
  call: "holdfast jobs history",
  summary: "Show the runs of a schedule and the times that it has skipped, newest first",
  operands: ["NAME"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast jobs history report", "holdfast jobs history report --json"],
  async run(settings, [name = ""]) {
    checkJobName(name);
    const runs = await withClient(settings, (client, limits) =>
      client.schedules.history(name, limits),
    );
    printLine(settings.has("json") ? jsonOf(runs) : textOf(name, runs));
    return 0;
  },
};

function textOf(name: string, runs: readonly PastRun[]): string {
  if (runs.length === 0) return `No run of ${shown(name)} has ended yet.`;
  const dropped = runs.at(-1)?.droppedFailures ?? 0;
  const gap =
    `Older rows were dropped, with ${counted(dropped, "failure")} among them. ` +
    "Only the logs of the processes have their errors. Open ones can still be retried.";
  const notes = [dropped > 0 && gap, adviceOn(name, runs)];
  return [table(HEADER, runs.map(rowOf)), ...notes.filter(Boolean)].join("\n\n");
}

function adviceOn(name: string, runs: readonly PastRun[]): string | undefined {
  // Other names would need quotes, which differ between shells.
  const word = /^\w[\w.:/-]*$/.test(name) ? name : "NAME";
  const open = openFailuresIn(runs).length;
  const failure = runs.find(needsRetry);
  if (failure === undefined) return undefined;
  const command = `holdfast jobs retry ${word} ${dueText(failure.dueAt)}`;
  const last = `Once its cause is corrected, repeat the last failed run:\n  ${command}`;
  if (open < 2) return last;
  // The history leaves out the oldest of a long list.
  const count = runs.at(-1)?.endedAt === null ? `at least ${open}` : open;
  return `There are ${count} open failures: holdfast jobs retry ${word} --all repeats them.\n${last}`;
}

function rowOf(run: PastRun): readonly string[] {
  const { dueAt, beganAt, endedAt, attempts, holder, error } = run;
  return [
    dueText(dueAt),
    outcomeOf(run),
    beganAt === null ? "-" : utc(beganAt),
    beganAt === null || endedAt === null ? "-" : tookText(endedAt - beganAt),
    String(attempts || "-"),
    cell(holder ?? "-"),
    cell(
      error !== null && run.outcome === "ok" ? `in an earlier attempt: ${error}` : (error ?? "-"),
    ),
  ];
}

function outcomeOf({ outcome, dueAt, lastDueAt = dueAt, ...run }: PastRun): string {
  if (lastDueAt !== dueAt) return `${outcome} through ${dueText(lastDueAt)}`;
  const parts = [
    run.isRetry ? `retry ${outcome}` : outcome,
    run.stoppedBy && STOPS[run.stoppedBy],
    run.succeededAt !== undefined && "later ok",
    run.dismissedAt !== undefined && "dismissed",
  ];
  return parts.filter(Boolean).join(", ");
}

function tookText(ms: number): string {
  return ms < 2000 ? `${Math.max(0, Math.round(ms))} ms` : duration(ms);
}
