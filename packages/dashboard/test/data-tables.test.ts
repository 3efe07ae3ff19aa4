/** Locks, leases and watchers as the tables show them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { LeasePage, StorePage } from "@holdfast/server";
import { tableOf } from "../src/data-tables.ts";
import type { Cell } from "../src/table.ts";
import { base64, leaseOf } from "./fake-leases.ts";
import { FakeStore } from "./fake-store.ts";

function viewOf(leases: readonly LeasePage[]): StorePage {
  return { ...new FakeStore().view(), leases, leaseCount: leases.length };
}

function textOf(cell: Cell): string {
  if (typeof cell === "string") return cell;
  if ("job" in cell) return "";
  return "text" in cell ? cell.text : `${cell.label}${cell.note ?? ""}`;
}

test("a name shows who holds it and who waits, unless keys may be missing", () => {
  const claim = (token: number) => ({ holder: `web ${token}`, token, lease: "1f", ageMs: 90_000 });
  const queue = { permits: 1, holders: [claim(9)], waiters: [claim(12)], queued: 5 };
  const first = [{ ...queue, name: "cron", kind: "leader" as const }];
  const shown = (isWhole: boolean) =>
    tableOf("locks", { ...viewOf([]), locks: { first, count: 1, isWhole } });

  assert.deepEqual(
    shown(true).rows.map((row) => row.map(textOf)),
    [
      ["cron", "web 9", "leads", "9", "1 min"],
      ["", "web 12", "waits", "12", "1 min"],
      ["", "and 3 more", "", "", ""],
    ],
  );
  assert.equal(shown(false).rows[0]?.[2], "queued");
  assert.match(shown(false).note, /may be missing/);
});

test("during an upgrade each member has its version, and a failure counts once", () => {
  const member = (id: number, version: number, count: number) => {
    const failures = [{ command: "pay", count, text: `entry ${count}` }];
    return { id, version, running: 1, problems: [], failures };
  };
  const machines = [member(1, 2, 1), member(2, 1, 7), member(3, 2, 3)];
  const { intro, rows } = tableOf("machine", { ...viewOf([]), machines });
  assert.equal(
    intro,
    "Version 1 runs. Members 1 and 3 have the code of version 2. Member 2 has the code of version 1.",
  );
  assert.deepEqual(rows[0]?.map(textOf), ["pay", "7", "entry 7"]);
});

test("leases keep their order while they are renewed", () => {
  const leases = [leaseOf("b", { x: 1, y: 2, z: 3 }), leaseOf("a", {})];
  const rows = tableOf("leases", viewOf(leases)).rows.map((row) => row.map(textOf));
  assert.deepEqual(rows, [
    ["a", "8 s", "10 s", "none"],
    ["b", "8 s", "10 s", "x and 2 more"],
  ]);
});

test("a watcher's range is shown as people write it", () => {
  const ranges = [
    ["a", "", "a"],
    ["a/", "a0", "a/…"],
    ["a", "c", "a to c"],
    ["a", "\0", "a and all after it"],
    ["\0", "\0", "all keys"],
    ["", "\0", "all keys"],
  ] as const;
  for (const [key, rangeEnd, expected] of ranges) {
    const watcher = { client: "10.0.0.1:5", events: 1204, behind: 3 };
    const watchers = [{ ...watcher, key: base64(key), rangeEnd: base64(rangeEnd) }];
    const view = { ...viewOf([]), watchers, watcherCount: 1 };
    const [row] = tableOf("watchers", view).rows;
    assert.deepEqual(row?.map(textOf), [expected, "10.0.0.1:5", "1,204", "3"]);
  }
});
