/** The metrics of locks and calls. `docs/reference/metrics.md` has the same table. */

import type { FailureCounts } from "@holdfast/library";
import type { LockCounts } from "../inspect/lock-monitor.ts";
import { familyText, type Sample } from "../observing/exposition.ts";

/** Programs have any number of locks, so a label for each name would flood Prometheus. */
export function lockMetrics({ held, waiters, longestWaitMs, lostLeases }: LockCounts): string {
  const rows = [
    ["locks_held", "Holders of locks and semaphores, and running jobs, without leaders", held],
    ["lock_waiters", "Calls that wait for those", waiters],
    [
      "lock_longest_wait_seconds",
      "Longest time that calls have waited behind the same holder",
      longestWaitMs / 1000,
    ],
    ["leases_lost_total", "Holders whose lease has ended before they released it", lostLeases],
  ] as const;
  return rows
    .map(([name, help, value]) =>
      familyText(`holdfast_${name}`, name.endsWith("_total") ? "counter" : "gauge", help, [
        [value],
      ]),
    )
    .join("");
}

export function callMetrics({ byReason }: FailureCounts): string {
  const samples = Array.from(byReason, ([reason, count]): Sample => [count, `reason="${reason}"`]);
  return familyText(
    "holdfast_calls_failed_total",
    "counter",
    "Calls that have rejected with NotDone or Unknown",
    samples,
  );
}
