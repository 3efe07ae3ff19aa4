/** What the table of schedules says. */

import type { SchedulesPage } from "@holdfast/server/internal";
import { keyLabel, toBytes } from "./bytes.ts";
import type { Cell, Table, TextCell } from "./table.ts";
import { counted, formatCount, formatDate, formatDuration } from "./words.ts";

type Schedule = SchedulesPage["first"][number];

const NONE = "There are no schedules. A program makes one with cluster.schedule.";
const UNATTENDED =
  "No process has begun what is overdue or interrupted. Start one that has the schedule, or if a " +
  "rollout has dropped it, run holdfast jobs remove NAME.";
const STUCK =
  "A wrong clock has moved what is stuck into the future. Correct the clocks, and run holdfast " +
  "jobs repair.";

/** A row for each schedule, and one for its last error. */
export function jobTable({ first, count, at }: SchedulesPage): Table {
  const isUnattended = first.some(({ state }) => state === "overdue" || state === "interrupted");
  const usual = isUnattended ? UNATTENDED : "";
  const advice = first.some(({ state }) => state === "stuck") ? STUCK : usual;
  const more =
    count > first.length ? `${formatCount(count - first.length)} more are not shown. ` : "";
  return {
    heads: [
      ["Schedule", "key"],
      ["State", "fact"],
      ["Last run", "fact"],
      ["Next run", "fact"],
      ["Actions", "actions"],
    ],
    rows: first.flatMap((schedule) => rowsOf(schedule, at)),
    count: counted(count, "schedule", "schedules"),
    note: count === 0 ? NONE : (more + advice).trim(),
  };
}

function rowsOf(schedule: Schedule, now: number): Table["rows"] {
  const { name, last, error } = schedule;
  const stop = last?.stoppedBy === "cancel" ? "canceled, " : "cut short, ";
  const failure = last?.hasFailed ? "failed, " : "";
  const row: readonly Cell[] = [
    { label: keyLabel(toBytes(name)) },
    stateOf(schedule, now),
    last === null
      ? "none yet"
      : {
          text: `${formatDuration(now - last.endedAt)} ago`,
          detail: `${last.stoppedBy ? stop : failure}${counted(last.attempts, "attempt", "attempts")}`,
        },
    nextOf(schedule, now),
    { job: name, canCancel: schedule.run !== null },
  ];
  if (error === null) return [row];
  const detail = `Last error, ${formatDuration(now - error.at)} ago: ${error.message}`;
  return [row, [{ text: "", detail }]];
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
      return { text, detail, isTrouble: text === "failed" };
    }
  }
}

function nextOf({ nextAt, overdueMs }: Schedule, now: number): Cell {
  if (nextAt === null) return "none";
  const detail = formatDate(nextAt);
  if (nextAt > now) return { text: `in ${formatDuration(nextAt - now)}`, detail };
  if (overdueMs === 0) return { text: "now", detail };
  return { text: `${formatDuration(now - nextAt)} late`, detail, isTrouble: true };
}
