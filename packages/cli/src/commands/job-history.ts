/** `holdfast jobs history` and `retry`: what became of each due time, and repeating a failure. */

import type { PastRun } from "holdfast";
import { duration, shown } from "holdfast/internal";
import { UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { jsonOf } from "../program/json.ts";
import { cell, printLine, table } from "../program/output.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";
import { checkJobName, STOPS, utc } from "./jobs.ts";

const HEADER = ["due", "outcome", "began", "took", "attempts", "process", "error"];
const MILLISECONDS = /^-?\d+(\.\d+)?$/;
/** A time without a zone would depend on the machine on which the command runs. */
const ISO_TIME = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d{1,3})?)?(Z|[+-]\d\d:\d\d)$/;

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

export const jobsRetry: Command = {
  call: "holdfast jobs retry",
  summary: "Repeat the last failed run, or the one that was due at TIME, for its own due time",
  operands: ["NAME", "[TIME]"],
  flags: CLIENT_FLAGS,
  examples: ["holdfast jobs retry report", "holdfast jobs retry report 2030-01-08T03:00:00Z"],
  async run(settings, [name = "", time]) {
    checkJobName(name);
    const wanted = time === undefined ? undefined : dueAtIn(time);
    const dueAt = await withClient(settings, (client, limits) =>
      client.schedules.retry(name, { dueAt: wanted, ...limits }),
    );
    const text =
      `A process that has ${shown(name)} will repeat the run for ${dueText(dueAt)}; ` +
      "holdfast jobs history shows the outcome.";
    printLine(settings.has("json") ? jsonOf({ retried: name, dueAt }) : text);
    return 0;
  },
};

/** A due time names a run, so this text is exact, and `dueAtIn` reads it back. */
function dueText(dueAt: number): string {
  const text = String(new Date(dueAt).toJSON()).replace(".000Z", "Z");
  return ISO_TIME.test(text) && Date.parse(text) === dueAt ? text : String(dueAt);
}

/** Throws `UsageError`. */
function dueAtIn(time: string): number {
  const [, day] = ISO_TIME.exec(time) ?? [];
  // JavaScript would take February 30 for a day in March.
  const isDate = day !== undefined && utc(Date.parse(day)).startsWith(day);
  const dueAt = isDate ? Date.parse(time) : Number(MILLISECONDS.exec(time)?.[0]);
  if (!Number.isNaN(new Date(dueAt).getTime())) return dueAt;
  const expected = "a due time as holdfast jobs history prints it, such as 2030-01-08T03:00:00Z";
  throw new UsageError(`TIME must be ${expected}, got ${shown(time)}`);
}

function textOf(name: string, runs: readonly PastRun[]): string {
  if (runs.length === 0) return `No run of ${shown(name)} has ended yet.`;
  const rows = table(HEADER, runs.map(rowOf));
  const failure = runs.find((run) => run.outcome === "failed" && run.succeededAt === undefined);
  if (failure === undefined) return rows;
  // Other names would need quotes, which differ between shells.
  const word = /^\w[\w.:/-]*$/.test(name) ? name : "NAME";
  const command = `holdfast jobs retry ${word} ${dueText(failure.dueAt)}`;
  return `${rows}\n\nOnce its cause is corrected, repeat the last failed run:\n  ${command}`;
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
  ];
  return parts.filter(Boolean).join(", ");
}

function tookText(ms: number): string {
  return ms < 2000 ? `${Math.max(0, Math.round(ms))} ms` : duration(ms);
}
