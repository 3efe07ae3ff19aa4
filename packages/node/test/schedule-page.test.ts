/** What operators are told about a schedule, from its record. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { ScheduleStatus } from "@holdfast/library";
import {
  bytesOf,
  RECORD_KEYS,
  type ScheduleRecord,
  scheduleStatus,
  Turns,
} from "@holdfast/library";
import { MemberMachine } from "@holdfast/member";
import { eventually } from "@holdfast/testkit";
import { listSchedules } from "../src/inspect/schedule-list.ts";
import { SchedulePicker, type SchedulesPage } from "../src/inspect/schedule-page.ts";
import { ScheduleReader } from "../src/inspect/schedule-reader.ts";
import { openFailuresNote } from "../src/inspect/schedule-totals.ts";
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

function metricsOf(first: SchedulesPage["first"]): string {
  return scheduleMetrics({ first, count: first.length, at: NOW });
}

function storeOfRecords() {
  const options = { declared: undefined, clock: systemClock(), date: Date.now, hashSeed: 1 };
  const { store } = new MemberMachine(options).store;
  const put = (name: string, value: unknown): void => {
    const key = Uint8Array.of(...RECORD_KEYS.key, ...bytesOf(name));
    store.apply({ kind: "put", key, value: bytesOf(JSON.stringify(value)) }, 0);
  };
  return { store, put };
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
  const text = metricsOf([
    { ...pageOf({ last: FAILED, error, next: NOW - 8000 }), lastRunMs: 1250, skips: 2 },
  ]);
  const rows = [...text.matchAll(/^# HELP (\w+) (.*)$/gm)].map(
    ([, name, help]) => `| \`${name}\` | ${help} |`,
  );
  assert.deepEqual(
    readFileSync(DOCUMENT, "utf8").match(/^\| `holdfast_schedules?_\w+` \|.*/gm),
    rows,
  );
  const samples = text.matchAll(/^holdfast_schedule_(\w+)\{schedule="job"\} (.*)$/gm);
  assert.deepEqual(Object.fromEntries(Array.from(samples, ([, name, value]) => [name, value])), {
    failed: "1",
    overdue_seconds: "8",
    stuck: "0",
    running: "0",
    running_seconds: "0",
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
  const text = metricsOf(names.map((name) => pageOf({}, false, name)));
  const lines = text.split("\n").filter((line) => line.startsWith("holdfast_schedule_running{"));
  assert.equal(new Set(lines).size, names.length);
  assert.equal(lines[0], 'holdfast_schedule_running{schedule="a\\"} 1\\\\"} 0');
  for (const line of lines)
    assert.match(line, /^\w+\{schedule="([^"\\\p{C}]|\\["\\]){1,220}"\} 0$/u);
});

test("of too many schedules those in trouble are kept, and junk in a record does no harm", () => {
  const { store, put } = storeOfRecords();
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

for (const [kind, fields] of Object.entries({
  paused: { pausedAt: 1 },
  failed: { last: { hasFailed: true } },
})) {
  test(`a run that lasts is among the metrics of many ${kind} schedules, with its time`, () => {
    const { store, put } = storeOfRecords();
    for (let at = 0; at < 200; at++) put(`job ${at}`, { ...IDLE, ...fields });
    put("nightly", { ...IDLE, run: RUN });
    store.apply({ kind: "put", key: bytesOf("nightly/f") }, 0);

    const text = scheduleMetrics(new SchedulePicker().pick(store, NOW, Number.POSITIVE_INFINITY));

    assert.match(text, /^holdfast_schedule_running_seconds\{schedule="nightly"\} 1000$/m);
  });
}

test("the totals count all schedules, and don't drop while a search is on its way", async () => {
  const { store, put } = storeOfRecords();
  const failing = { ...IDLE, next: null, last: FAILED, error: { at: 2500, message: "down" } };
  for (let at = 0; at < 900; at++) put(`job ${at}`, failing);
  const picker = new SchedulePicker();
  const [note] = openFailuresNote(new SchedulePicker().pick(store, NOW, 0).totals);
  assert.match(`${note?.text}`, /^The jobs have at least 250 open failures/);

  // On a slow machine, one answer runs out of time before the search has read all records.
  const pick = async () => (await picker.pickInTurns(store, new Turns(systemClock()))).totals;
  await eventually("the search is whole", async () => (await pick())?.states.failing === 900);
  const totals = await pick();
  assert.deepEqual([totals?.openFailures, totals?.states.failing], [900, 900]);

  put("job 899", { ...failing, last: { ...FAILED, dismissedAt: 3000 } });
  const sums = Array.from({ length: 5 }, () => picker.pick(store, NOW, 0).totals?.openFailures);
  assert.deepEqual(sums, [900, 900, 900, 899, 899]);
});

test("the list reaches every schedule, by pages, by a part of its name, and by its trouble", async () => {
  const { store, put } = storeOfRecords();
  const idle = { ...IDLE, next: null };
  for (let at = 0; at < 640; at++) put(`Job ${at}`, at % 5 ? idle : { ...idle, last: FAILED });
  const parts = { store, reader: new ScheduleReader(), turns: new Turns(systemClock()) };
  const names = new Set<string>();
  for (let offset = 0; offset < 640; offset += 100)
    for (const { name } of (await listSchedules(parts, { offset })).first) names.add(name);
  assert.equal(names.size, 640);

  const found = await listSchedules(parts, { search: "jOB 63" });
  assert.deepEqual([found.count, found.matches, found.openFailures], [640, 11, 2]);
  const last = await listSchedules(parts, { needsAttention: true, offset: 5000 });
  assert.deepEqual([last.matches, last.offset, last.first.length], [128, 100, 28]);
  assert.equal((await listSchedules(parts, { search: 5, offset: -1.5 })).matches, 640);
});
