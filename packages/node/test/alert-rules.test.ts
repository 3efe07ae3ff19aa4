/** The shipped alerts under `promtool test rules`: each condition and each fault raises one. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { CONDITIONS } from "@holdfast/member";
import { missing, tmpDir } from "@holdfast/testkit";

const RULES = fileURLToPath(new URL("../../../../examples/prometheus/alerts.yml", import.meta.url));

/** Series of one member with a value a minute, and the only alert that fires after 40 minutes. */
type Row = [series: Record<string, string>, alert?: string | undefined];

const OWN_RULES: Record<string, Row> = {
  certificate: [{}, "Certificate"],
  "disk-slow": [{}, "MemberSlow"],
  "process-slow": [{}, "MemberSlow"],
  differs: [{ differs: "1x40" }, "MembersDiffer"],
  "backup-failed": [{ backup_failures_total: "0+1x40" }, "BackupFailing"],
  "timers-failing": [{ timers_failing: "2x40" }, "TimersFailing"],
};

const ROWS: Row[] = [
  ...Object.entries(CONDITIONS).map(([code, [readiness]]): Row => {
    const usual: Row =
      readiness === "ready" ? [{}, "MemberCondition"] : [{ healthy: "0x40" }, "MemberUnhealthy"];
    const [series, alert] = OWN_RULES[code] ?? usual;
    return [{ ...series, [`condition code="${code}"`]: "1x40" }, alert];
  }),
  [
    { 'condition code="peer-unreachable"': "1x40", 'peer_connected peer="2"': "0x40" },
    "MemberDown",
  ],
  [
    { 'condition code="quota"': "1x40", store_bytes: "9x40", store_quota_bytes: "10x40" },
    "QuotaNear",
  ],
  [
    {
      'condition code="quota"': "1x40",
      idempotency_bytes: "9x40",
      idempotency_quota_bytes: "10x40",
    },
    "IdempotencyKeysNear",
  ],
  [{ 'condition code="heap"': "0x38 1 1" }],
  [{ lock_longest_wait_seconds: "0+60x40" }, "LockBlocked"],
  [{ lock_longest_wait_seconds: "0+60x40", healthy: "0x40" }, "MemberUnhealthy"],
  [{ lock_longest_wait_seconds: "50x40", lock_waiters: "1000x40" }],
  [{ schedules_open_failures: "0x30 450x10" }, "OpenFailures"],
  [{ schedules_open_failures: "450x30 0x10" }],
  [{ 'schedule_running_seconds schedule="bill"': "9000+60x40" }, "ScheduleRunsLong"],
  [{ 'schedule_running_seconds schedule="bill"': "0+60x40" }],
  [{ 'schedule_failed schedule="bill"': "1x40" }, "ScheduleFailed"],
  // The member "cut" is cut off, and has missed the start of a run, its end, or a dismissal.
  [
    {
      'schedule_running_seconds schedule="bill"': "9000+60x40",
      'schedule_running_seconds schedule="bill" member="cut"': "0x40",
      'healthy member="cut"': "1x38 0 0",
    },
    "ScheduleRunsLong",
  ],
  [
    {
      'schedule_running_seconds schedule="bill" member="cut"': "9000+60x40",
      'schedule_failed schedule="bill" member="cut"': "1x40",
      'healthy member="cut"': "1x38 0 0",
    },
  ],
  [{ leases_lost_total: "0x35 1x5" }, "LeaseLost"],
  [{ leases_lost_total: "0x5 1x35" }],
  [{ 'calls_failed_total reason="no-space"': "0+1x40" }, "CallsFail"],
  [{ 'calls_failed_total reason="no-leader"': "0x37 500x3" }],
  [{ 'calls_failed_total reason="busy"': "0+9x40" }],
];

test("each condition and each fault of locks, jobs and calls raises one alert", {
  skip: missing("promtool"),
}, (t) => {
  const tests = ROWS.map(([series, alert]) => ({
    name: JSON.stringify(series),
    interval: "1m",
    input_series: Object.entries({ healthy: "1x40", has_leader: "1x40", ...series }).map(
      ([key, values]) => {
        const [name, ...labels] = [...key.split(" "), 'job="shop"', 'instance="web"'];
        return { series: `holdfast_${name}{${labels}}`, values };
      },
    ),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: "40m",
        exp_samples: alert ? [{ labels: `{alertname="Holdfast${alert}"}`, value: 1 }] : [],
      },
    ],
  }));
  const file = join(tmpDir(t), "test.yml");
  writeFileSync(file, JSON.stringify({ rule_files: [RULES], tests }));

  const { status, output } = spawnSync("promtool", ["test", "rules", file], { encoding: "utf8" });

  assert.equal(status, 0, output.join(""));
});
