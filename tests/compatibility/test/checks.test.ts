/** The checks of `npm run upgrade` find what they are there for. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  checkExpiry,
  checkJobs,
  checkLock,
  checkMap,
  checkWatches,
  checkWrites,
} from "../src/upgrade/checks.ts";
import type { Record, Seen } from "../src/upgrade/program/records.ts";

const byOld = (seen: Seen): Record => ({ ...seen, by: "A", release: "old" });
const byNew = (seen: Seen): Record => ({ ...seen, by: "B", release: "new" });

test("a watch that goes back and an early expiry are found", () => {
  const records = [
    byOld({ kind: "watched", before: 2, count: 2 }),
    byNew({ kind: "watched", before: 2, count: 1 }),
    byNew({ kind: "expired", ttlMs: 1000, afterMs: 999 }),
  ];
  assert.deepEqual(
    [checkWatches, checkExpiry].flatMap((check) => check(records)),
    [
      "The watch of B went back from 2 to 1",
      "A key of B lasted 999 of 1000 ms",
      "The keys of a release have never expired",
    ],
  );
});

test("writes that are lost, doubled, changed, or done against their answer are found", () => {
  const ids = ["right", "lost", "doubled", "changed"];
  const records = ids.map((id) => byOld({ kind: "acknowledged", id, value: "1" }));
  const faults = checkWrites(
    [...records, byNew({ kind: "not-done", id: "failed" })],
    [
      ["right", { times: 1, value: "1" }],
      ["doubled", { times: 2, value: "1" }],
      ["changed", { times: 1, value: "2" }],
      ["failed", { times: 1, value: "1" }],
    ],
  );
  assert.deepEqual(faults, [
    "Write doubled took effect 2 times",
    "Write lost was acknowledged, and is lost",
    "Write changed returned 1, but stored 2",
    "Write failed was reported as not done, but took effect",
  ]);
});

test("two holders, a lower token, and a lock that only one release had are found", () => {
  const held = (token: number, fromMs: number): Seen => {
    return { kind: "held", token, fromMs, toMs: fromMs + 10 };
  };
  const first = [byOld(held(1, 0)), byNew(held(2, 20))];
  assert.deepEqual(checkLock([...first, byOld(held(3, 40))]), []);
  assert.deepEqual(checkLock([...first, byOld(held(3, 25))]), ["B and A both held the lock"]);
  assert.deepEqual(checkLock([...first, byOld(held(2, 40))]), ["Token 2 came after 2"]);
  assert.deepEqual(checkLock(first), ["The lock didn't pass between the releases both ways"]);
});

test("a job that runs again, and marks that the other release never read are found", () => {
  const done = [
    byOld({ kind: "job-done", job: "x", atMs: 10 }),
    byNew({ kind: "job-done", job: "y", atMs: 10 }),
  ];
  const all = [
    ...done,
    byNew({ kind: "job-skipped", job: "x" }),
    byOld({ kind: "job-skipped", job: "y" }),
  ];
  assert.deepEqual(checkJobs(all), []);
  assert.deepEqual(checkJobs(done), ["A release never saw a job that the other had done"]);
  const again = (["job-started", "job-done"] as const).map((kind) =>
    byNew({ kind, job: "x", atMs: 20 }),
  );
  assert.deepEqual(checkJobs([...all, ...again]), [
    "A and B both finished x",
    "B started x after it was done",
  ]);
});

test("a value that a map has lost is found", () => {
  const records = [byOld({ kind: "map-set", key: "k", value: 2 })];
  assert.deepEqual(checkMap(records, [["k", 3]]), []);
  assert.deepEqual(checkMap(records, [["k", 1]]), ["The map has lost the value 2 of k"]);
});
