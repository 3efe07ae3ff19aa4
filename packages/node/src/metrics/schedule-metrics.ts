/** The metrics of schedules. `docs/reference/metrics.md` has the same table, as a test checks. */

import { Hash } from "@holdfast/library";
import { shortText } from "../inspect/outline.ts";
import type { SchedulesPage } from "../inspect/schedule-page.ts";
import { familyText, type Sample } from "../observing/exposition.ts";
import { hasFailedLast, runningMs, type ShownSchedule } from "../observing/shown-schedule.ts";

type Metric = readonly [
  help: string,
  read: (one: ShownSchedule, now: number) => number | undefined,
];

const METRICS: Readonly<Record<string, Metric>> = {
  failed: [
    "1 if its last run has failed and wasn't dismissed",
    (one) => Number(hasFailedLast(one)),
  ],
  overdue_seconds: [
    "Time since a run or an attempt should have begun; 0 for the first 5 s",
    ({ overdueMs }) => seconds(overdueMs),
  ],
  stuck: ["1 if a wrong clock has moved it into the future", ({ aheadMs }) => Number(aheadMs > 0)],
  running: ["1 while a process runs it", ({ state }) => Number(state === "running")],
  running_seconds: [
    "Time since its current attempt began; 0 unless a process runs it",
    (one, now) => seconds(runningMs(one, now)),
  ],
  paused: ["1 while it is paused", ({ pausedAt }) => Number(pausedAt !== undefined)],
  attempts: [
    "Attempts of the current run, or else of the last one",
    ({ run, last }) => (run ?? last)?.attempts ?? 0,
  ],
  last_run_timestamp_seconds: [
    "When its last run ended; absent before the first",
    ({ last }) => seconds(last?.endedAt),
  ],
  last_run_duration_seconds: [
    "How long its last run took, with all attempts",
    ({ lastRunMs }) => seconds(lastRunMs),
  ],
  next_run_timestamp_seconds: [
    "When its next run is due; absent if there is none",
    ({ nextAt, pausedAt }) => (pausedAt === undefined ? seconds(nextAt ?? undefined) : undefined),
  ],
  last_error_timestamp_seconds: [
    "When an attempt last failed; absent if none has",
    ({ error }) => seconds(error?.at),
  ],
  runs_total: ["Runs that have ended", ({ runs }) => runs],
  failed_runs_total: ["Runs that have failed in all attempts", ({ failedRuns }) => failedRuns],
  skipped_stretches_total: ["Stretches of skipped times", ({ skips = 0 }) => skips],
};

/** In the text format of Prometheus. Anyone may read metrics, so they have no texts of errors. */
export function scheduleMetrics(page: SchedulesPage | undefined): string {
  if (page === undefined || page.first.length === 0) return "";
  const labeled = page.first.map((one) => [one, labelOf(one.name)] as const);
  const families = Object.entries(METRICS).map(([suffix, [help, read]]) => {
    const samples = labeled.flatMap(([one, label]): Sample[] => {
      const value = read(one, page.at);
      return value === undefined ? [] : [[value, `schedule="${label}"`]];
    });
    const type = suffix.endsWith("_total") ? "counter" : "gauge";
    return familyText(`holdfast_schedule_${suffix}`, type, help, samples);
  });
  const help = "Open failures of all schedules together; has no label";
  const sum: Sample = [page.totals?.openFailures ?? 0];
  return families.join("") + familyText("holdfast_schedules_open_failures", "gauge", help, [sum]);
}

/** A name that is cut or escaped gets its hash, as Prometheus refuses a series that comes twice. */
function labelOf(name: string): string {
  const short = shortText(name);
  const label =
    short === name ? name : `${short} #${(new Hash().text(name).value >>> 0).toString(16)}`;
  return label.replaceAll(/["\\]/g, "\\$&");
}

function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1000;
}
