/** What operators are told about a schedule, from its record. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { ScheduleStatus } from "@holdfast/cluster";
import {
  bytesOf,
  RECORD_KEYS,
  type ScheduleRecord,
  scheduleStatus,
} from "@holdfast/cluster/internal";
import { MemberMachine } from "@holdfast/member/internal";
import { SchedulePicker } from "../src/inspect/schedule-page.ts";
import { scheduleMetrics } from "../src/metrics/schedule-metrics.ts";
import { systemClock } from "../src/system/clock.ts";

const DOCUMENT = new URL("../../../../docs/reference/metrics.md", import.meta.url);
const NOW = 1_000_000;
const IDLE: ScheduleRecord = {
  createdAt: 0,
  rules: [],
  after: 0,
  next: NOW + 1000,
  runs: 3,
  failedRuns: 1,
};
const RUN = {
  id: 1,
  dueAt: NOW - 60_000,
  attempts: 2,
  failures: 1,
  beganAt: 0,
  holder: "a",
  token: 1,
  lease: "f",
};
const FAILED = { dueAt: 1000, endedAt: 2500, attempts: 5, hasFailed: true };

function pageOf(changes: Partial<ScheduleRecord>, isRunning = false, name = "job"): ScheduleStatus {
  return scheduleStatus({ name, record: { ...IDLE, ...changes }, isRunning }, NOW);
}

test("a schedule is overdue once a run or an attempt should have begun", () => {
  const cases: [Partial<ScheduleRecord>, boolean, string, number][] = [
    [{}, false, "new", 0],
    [{ next: null, last: { ...FAILED, hasFailed: false } }, false, "ok", 0],
    [{ next: NOW - 5000, last: FAILED }, false, "failed", 0],
    [{ next: NOW - 5001, last: FAILED }, false, "overdue", 5001],
    [{ isRequested: true }, false, "requested", 0],
    [{ run: RUN }, true, "running", 0],
    [{ run: RUN, next: NOW - 9000 }, true, "running", 9000],
    [{ run: RUN }, false, "interrupted", 60_000],
    [{ run: { ...RUN, retryAt: NOW + 9 } }, true, "retrying", 0],
    [{ run: { ...RUN, retryAt: NOW + 9 }, next: NOW - 9000 }, false, "retrying", 9000],
    [{ run: { ...RUN, retryAt: NOW - 7000 } }, false, "overdue", 7000],
    [{ after: NOW + 60_000 }, false, "new", 0],
    [{ after: NOW + 60_001 }, false, "stuck", 0],
    [{ run: { ...RUN, retryAt: 2 * NOW }, error: { at: NOW, message: "" } }, false, "retrying", 0],
    [{ run: { ...RUN, retryAt: 2 * NOW }, error: { at: 2 * NOW, message: "" } }, false, "stuck", 0],
  ];
  for (const [changes, isRunning, ...expected] of cases) {
    const { state, overdueMs } = pageOf(changes, isRunning);
    assert.deepEqual([state, overdueMs], expected, JSON.stringify(changes));
  }
});

test("the metrics of a schedule are those in the document, without the text of its error", () => {
  const error = { at: 2400, message: "secret" };
  const text = scheduleMetrics([
    { ...pageOf({ last: FAILED, error, next: NOW - 8000 }), lastRunMs: 1250, skips: 2 },
  ]);
  const rows = [...text.matchAll(/^# HELP (\w+) (.*)$/gm)].map(
    ([, name, help]) => `| \`${name}\` | ${help} |`,
  );
  assert.deepEqual(
    readFileSync(DOCUMENT, "utf8").match(/^\| `holdfast_schedule_\w+` \|.*/gm),
    rows,
  );
  const samples = text.matchAll(/^holdfast_schedule_(\w+)\{schedule="job"\} (.*)$/gm);
  assert.deepEqual(Object.fromEntries(Array.from(samples, ([, name, value]) => [name, value])), {
    failed: "1",
    overdue_seconds: "8",
    stuck: "0",
    running: "0",
    paused: "0",
    attempts: "5",
    last_run_duration_seconds: "1.25",
    skipped_stretches_total: "2",
    last_run_timestamp_seconds: "2.5",
    next_run_timestamp_seconds: "992",
    last_error_timestamp_seconds: "2.4",
    runs_total: "3",
    failed_runs_total: "1",
  });
  assert.doesNotMatch(text, /secret/);
});

test("labels are escaped and short, and differ if the names do", () => {
  const long = "x".repeat(5000);
  const names = ['a"} 1\\', "a\n", "a\\n", "\x1b[2J\r", `${long}1`, `${long}2`];
  const text = scheduleMetrics(names.map((name) => pageOf({}, false, name)));
  const lines = text.split("\n").filter((line) => line.startsWith("holdfast_schedule_running"));
  assert.equal(new Set(lines).size, names.length);
  assert.equal(lines[0], 'holdfast_schedule_running{schedule="a\\"} 1\\\\"} 0');
  for (const line of lines)
    assert.match(line, /^\w+\{schedule="([^"\\\p{C}]|\\["\\]){1,220}"\} 0$/u);
});

test("of too many schedules those in trouble are kept, and junk in a record does no harm", () => {
  const { store } = new MemberMachine({
    declared: undefined,
    clock: systemClock(),
    date: Date.now,
    hashSeed: 1,
  }).store;
  const put = (name: string, value: unknown): void => {
    const key = Uint8Array.of(...RECORD_KEYS.key, ...bytesOf(name));
    store.apply({ kind: "put", key, value: bytesOf(JSON.stringify(value)) }, 0);
  };
  for (let at = 0; at < 1500; at++) put(`job ${at}`, IDLE);
  put("failed", { ...IDLE, last: { hasFailed: true, endedAt: "\n" }, error: { message: {} } });
  put("no record", "text");
  put("overdue", { ...IDLE, next: 0 });
  put("paused", { ...IDLE, pausedAt: 1, skips: 2, last: { beganAt: 5, endedAt: 12 } });
  put("wrong clock", { ...IDLE, after: 2 * NOW });

  const { first, count } = new SchedulePicker().pick(store, NOW, Number.POSITIVE_INFINITY);

  assert.deepEqual([first.length, count], [100, 1505]);
  assert.deepEqual([first[0]?.last?.endedAt, first[0]?.error?.message], [0, ""]);
  assert.deepEqual(
    first.slice(-3).map(({ name }) => name),
    ["overdue", "paused", "wrong clock"],
  );
  assert.deepEqual([first.at(-2)?.lastRunMs, first.at(-2)?.skips], [7, 2]);

  // Without time for more than a page, each call goes on, and keeps what the others have found.
  const hurried = new SchedulePicker();
  const picks = Array.from({ length: 9 }, () => hurried.pick(store, NOW, 0).first);
  assert.notDeepEqual(picks[0], first);
  assert.deepEqual(picks.slice(6), [first, first, first]);
});
