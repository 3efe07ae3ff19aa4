/** What the table of schedules says. */

import type { ScheduleList, SchedulesPage } from "@holdfast/server";
import { keyLabel, toBytes } from "./bytes.ts";
import type { JobHistory } from "./job-histories.ts";
import { needsRetry, retryButton, type Schedule } from "./run-bars.ts";
import type { Cell, JobButton, Table, TextCell } from "./table.ts";
import { counted, formatCount, formatDate, formatDuration } from "./words.ts";

const NONE = "There are no schedules. A program makes one with cluster.schedule.";
const UNATTENDED =
  "No process has begun what is overdue or interrupted. Start one that has the schedule, or if a " +
  "rollout has dropped it, run holdfast jobs remove NAME.";
const STUCK =
  "A wrong clock has moved what is stuck into the future. Correct the clocks, and run holdfast " +
  "jobs repair.";

/** A row for each schedule, and one for its last error. */
export function jobTable(
  page: SchedulesPage | ScheduleList,
  histories: ReadonlyMap<string, JobHistory> = new Map(),
): Table {
  const { first, count, at } = page;
  const isUnattended = first.some(({ state }) => state === "overdue" || state === "interrupted");
  const usual = isUnattended ? UNATTENDED : "";
  const advice = first.some(({ state }) => state === "stuck") ? STUCK : usual;
  return {
    heads: [
      ["Schedule", "key"],
      ["History", "runs"],
      ["State", "fact"],
      ["Last run", "fact"],
      ["Next run", "fact"],
      ["Actions", "actions"],
    ],
    rows: first.flatMap((schedule) => rowsOf(schedule, histories.get(schedule.name), at)),
    count: counted(count, "schedule", "schedules"),
    note: count === 0 ? NONE : `${missingIn(page)} ${advice}`.trim(),
  };
}

/** A member before version 0.10 can't search, and shows only 100 schedules. */
function missingIn(page: SchedulesPage | ScheduleList): string {
  if ("matches" in page) return page.matches === 0 ? "No schedule matches." : "";
  const more = page.count - page.first.length;
  return more > 0 ? `${formatCount(more)} more are not shown.` : "";
}

function rowsOf(schedule: Schedule, history: JobHistory | undefined, now: number): Table["rows"] {
  const { name, last, error, openFailures = 0 } = schedule;
  const stop = last?.stoppedBy === "cancel" ? "canceled, " : "cut short, ";
  const failure = last?.hasFailed ? "failed, " : "";
  const row: readonly Cell[] = [
    {
      label: keyLabel(toBytes(name)),
      ...(openFailures > 0 && { alarm: counted(openFailures, "open failure", "open failures") }),
    },
    { job: name, bars: history?.bars ?? [] },
    stateOf(schedule, now),
    last === null
      ? "none yet"
      : {
          text: `${formatDuration(now - last.endedAt)} ago`,
          detail: `${last.stoppedBy ? stop : failure}${counted(last.attempts, "attempt", "attempts")}`,
        },
    nextOf(schedule, now),
    { job: name, buttons: buttonsOf(schedule, history) },
  ];
  if (error === null) return [row];
  const detail = `Last error, ${formatDuration(now - error.at)} ago: ${error.message}`;
  return [row, [{ text: "", detail }]];
}

function buttonsOf(schedule: Schedule, history: JobHistory | undefined): readonly JobButton[] {
  const { run, last, pausedAt } = schedule;
  const lastFailure = last?.hasFailed ? last : undefined;
  const failure = history === undefined ? lastFailure : history.runs.find(needsRetry);
  return [
    { action: "run", label: "Run now" },
    retryButton(schedule, failure?.dueAt),
    pausedAt === undefined
      ? { action: "pause", label: "Pause" }
      : { action: "resume", label: "Resume" },
    { action: "cancel", label: "Cancel", isDisabled: run === null },
  ];
}

function stateOf(schedule: Schedule, now: number): TextCell {
  const { state: text, run, overdueMs, aheadMs, runs, failedRuns } = schedule;
  const attempt = run?.attempts ?? 0;
  switch (text) {
    case "running": {
      const since = `for ${formatDuration(now - (run?.beganAt ?? now))} on ${run?.holder}`;
      return { text, detail: attempt > 1 ? `attempt ${attempt}, ${since}` : since };
    }
    case "interrupted":
      return { text, detail: `in attempt ${attempt}`, isTrouble: true };
    case "stuck":
      return { text, detail: `${formatDuration(aheadMs)} ahead`, isTrouble: true };
    case "overdue":
      return { text, detail: `by ${formatDuration(overdueMs)}`, isTrouble: true };
    case "retrying":
      return {
        text,
        detail: `attempt ${attempt + 1} in ${formatDuration((run?.retryAt ?? 0) - now)}`,
      };
    case "requested":
      return { text, detail: "by an operator" };
    case "new":
      return { text, detail: "" };
    case "failed":
    case "ok": {
      const all = counted(runs, "run", "runs");
      const detail = failedRuns > 0 ? `${all}, ${formatCount(failedRuns)} failed` : all;
      if (schedule.last?.dismissedAt !== undefined) return { text: "dismissed", detail };
      return { text, detail, isTrouble: text === "failed" };
    }
  }
}

function nextOf({ nextAt, overdueMs, pausedAt, run }: Schedule, now: number): Cell {
  if (pausedAt !== undefined) {
    const goesOn = run === null ? "" : "; its run stays open, unless you cancel it";
    const detail = `for ${formatDuration(now - pausedAt)}${goesOn}`;
    return { text: "paused", detail, isMarked: true };
  }
  if (nextAt === null) return "none";
  const detail = formatDate(nextAt);
  if (nextAt > now) return { text: `in ${formatDuration(nextAt - now)}`, detail };
  if (overdueMs === 0) return { text: "now", detail };
  return { text: `${formatDuration(now - nextAt)} late`, detail, isTrouble: true };
}
