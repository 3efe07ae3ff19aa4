/** Leases with locks, schedules, a machine and watchers, for the tables of the page. */

import type { LeasePage, SchedulesPage } from "@holdfast/server";
import type { FakeStore } from "./fake-store.ts";

const NOW = Date.parse("2030-01-01T12:00:00Z");
const WELL: SchedulesPage["first"][number] = {
  name: "sweep",
  state: "ok",
  nextAt: NOW + 3_480_000,
  overdueMs: 0,
  aheadMs: 0,
  run: null,
  last: { dueAt: NOW - 121_000, endedAt: NOW - 120_000, attempts: 1, hasFailed: false },
  error: null,
  runs: 212,
  failedRuns: 0,
};

export const SCHEDULES: SchedulesPage = {
  at: NOW,
  count: 3,
  first: [
    { ...WELL, name: "cleanup", state: "overdue", nextAt: NOW - 10_800_000, overdueMs: 10_800_000 },
    {
      ...WELL,
      name: "invoices",
      state: "retrying",
      run: { beganAt: 0, dueAt: NOW - 3000, attempts: 2, holder: "web-1 812", retryAt: NOW + 4000 },
      last: { dueAt: NOW - 150_000, endedAt: NOW - 120_000, attempts: 5, hasFailed: true },
      error: { at: NOW - 1000, message: "<b>No mail relay</b>" },
    },
    WELL,
  ],
};

export function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

/** Its keys are created in the revisions given. */
export function leaseOf(id: string, keys: Readonly<Record<string, number>>): LeasePage {
  const all = Object.entries(keys);
  return {
    id,
    ttlSeconds: 10,
    leftMs: 8200,
    keyCount: all.length,
    keys: all.map(([key, createRevision]) => ({ key: base64(key), createRevision })),
  };
}

export function fillLeases(store: FakeStore): void {
  const [backup, order, idle] = ["694d9a3f5c1e0a07", "694d9a3f5c1e0a31", "694d9a3f5c1e0b12"];
  store.leases = [
    leaseOf(order, { [`lock/order:42/${order}`]: 21, [`lock/backup/${order}`]: 22 }),
    leaseOf(backup, { [`lock/backup/${backup}`]: 20 }),
    leaseOf(idle, {}),
  ];
  const claim = (holder: string, token: number, lease: string) => ({ holder, token, lease });
  const lock = { kind: "lock", permits: 1, waiters: [], queued: 1 } as const;
  const waiters = [claim("web-2 4711", 22, order)];
  const locks = [
    { ...lock, name: "lock/backup", holders: [claim("web-1 812", 20, backup)], waiters, queued: 2 },
    { ...lock, name: "lock/order:42", holders: [claim("web-2 4711", 21, order)] },
  ];
  const failures = [{ command: "pay", count: 2, text: "entry 88: No account bob" }];
  store.application = {
    locks: { first: locks, count: 2, isWhole: true },
    schedules: { ...SCHEDULES, count: 2, first: SCHEDULES.first.slice(1) },
    maps: { first: [{ name: "orders", items: 2 }], count: 1, isWhole: true },
    machines: [1, 2, 3].map((id) => ({ id, version: 2, running: 2, problems: [], failures })),
  };
  const accounts = [
    { name: '"ann"', text: "40" },
    { name: '"bob"', text: "12" },
  ];
  const state = { text: "Object", parts: [{ name: "accounts", text: "Map(2)", parts: accounts }] };
  const fee = { key: "fee", leftMs: 90_000, command: "charge", input: { text: '"ann"' } };
  const timers = [{ ...fee, failure: { count: 7, message: "<b>rate</b> is not defined" } }];
  store.machine = { id: 2, applied: 4406, state, timers, timerCount: 1, failingCount: 1 };
  const watcher = { client: "10.0.4.17:51644", events: 212, behind: 0, rangeEnd: "" };
  store.watchers = [
    { ...watcher, key: base64("flags/"), rangeEnd: base64("flags0") },
    { ...watcher, key: base64("config/rate-limit"), events: 3 },
    { ...watcher, key: base64("\0"), rangeEnd: base64("\0"), events: 18_204, behind: 41 },
  ];
}
