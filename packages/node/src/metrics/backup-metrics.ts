/** The metrics of backups. `docs/reference/metrics.md` has the same table, as a test checks. */

import type { BackupStatus } from "@holdfast/member";

type Metric = readonly [help: string, read: (status: BackupStatus) => number];

const METRICS: Readonly<Record<string, Metric>> = {
  age_seconds: [
    "Time since the last good backup was written or found to be current, or else since the start",
    ({ ageMs }) => ageMs / 1000,
  ],
  interval_seconds: ["Time between two backups", ({ everyMs }) => everyMs / 1000],
  failures_total: ["Attempts to back up that have failed", ({ failures }) => failures],
};

/** In the text format of Prometheus. Empty for a member without the option `backup`. */
export function backupMetrics(status: BackupStatus | undefined): string {
  if (status === undefined) return "";
  const texts = Object.entries(METRICS).map(([suffix, [help, read]]) => {
    const name = `holdfast_backup_${suffix}`;
    const type = suffix.endsWith("_total") ? "counter" : "gauge";
    return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name} ${read(status)}\n`;
  });
  return texts.join("");
}
