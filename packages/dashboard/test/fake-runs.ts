/** Schedules with histories of every kind, and lost leases. */

import type { PastRun, SchedulesPage } from "@holdfast/server";
import { SCHEDULES } from "./fake-leases.ts";
import type { FakeStore } from "./fake-store.ts";

const NOW = SCHEDULES.at;
const HOUR_MS = 3_600_000;
export const HOSTILE = `"><img src=x onerror=alert(1)>\u202e\0\r\n${"ü".repeat(300)}`;

/** The hourly run that is `nth` from the newest. */
export function pastRun(nth: number, changes: Partial<PastRun> = {}): PastRun {
  const dueAt = NOW - 120_000 - nth * HOUR_MS;
  const [beganAt, endedAt] = [dueAt + 10, dueAt + 9000 + ((nth * 7919) % 23) * 900];
  const holder = "web-1 812";
  return { dueAt, outcome: "ok", beganAt, endedAt, attempts: 1, holder, error: null, ...changes };
}

export function failedRun(nth: number, error: string, changes: Partial<PastRun> = {}): PastRun {
  const endedAt = pastRun(nth).dueAt + 64_000;
  return pastRun(nth, { outcome: "failed", endedAt, attempts: 5, error, ...changes });
}

export function skippedRun(nth: number): PastRun {
  const none = { beganAt: null, endedAt: null, attempts: 0, holder: null };
  return pastRun(nth + 2, { outcome: "skipped", lastDueAt: pastRun(nth).dueAt, ...none });
}

export function fillRuns(store: FakeStore): void {
  const usual = (count: number): PastRun[] => Array.from({ length: count }, (_, at) => pastRun(at));
  const invoices = usual(30)
    .with(3, failedRun(3, "Error: No tax rate for customer 1042"))
    .with(5, pastRun(5, { attempts: 2, error: "Error: connect ETIMEDOUT" }))
    .with(8, pastRun(9, { isRetry: true }))
    .with(9, failedRun(9, "Error: No mail relay", { succeededAt: NOW }))
    .with(17, skippedRun(17));
  const old = Array.from({ length: 10 }, (_, at) => failedRun(40 + at, HOSTILE));
  store.runs = new Map([
    [HOSTILE, [failedRun(0, HOSTILE, { holder: HOSTILE }), ...usual(30).slice(1), ...old]],
    ["invoices", invoices],
    ["new", []],
    ["sweep", usual(12)],
  ]);
  const well = SCHEDULES.first[2] as SchedulesPage["first"][number];
  const error = { at: NOW - 3 * HOUR_MS, message: "Error: No tax rate for customer 1042" };
  const first: SchedulesPage["first"] = [
    { ...well, name: "invoices", failedRuns: 2, error },
    { ...well, name: "sweep", pausedAt: NOW - 600_000 },
    { ...well, name: HOSTILE, state: "failed", error: { at: NOW, message: HOSTILE } },
    { ...well, name: "new", state: "new", last: null, runs: 0 },
  ];
  const problems = ["order:42", HOSTILE].map((name) => {
    const text = `The lease on ${JSON.stringify(name)} was lost 4 min ago on web-2 4711.`;
    return { kind: "lock", name, state: "lost", text } as const;
  });
  const schedules = { at: NOW, count: first.length, first };
  store.application = { ...store.application, schedules, problems };
}
