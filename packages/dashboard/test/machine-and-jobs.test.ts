/** What the page says about the state of a machine, about schedules, and in whose words. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Outline } from "@holdfast/server";
import { jobTable } from "../src/job-table.ts";
import { linesOf } from "../src/state-lines.ts";
import type { Cell } from "../src/table.ts";
import { reworded } from "../src/words.ts";
import { SCHEDULES } from "./fake-leases.ts";

test("a part of the state is a preview until it is unfolded, and says what is missing", () => {
  const ann: Outline = { name: '"ann"', text: "Object", parts: [{ name: "age", text: "7" }] };
  const parts: Outline[] = [
    { name: "users", text: "Map(1001)", parts: [ann], more: 1000 },
    { name: "queue", text: "Array(2)", parts: [{ text: "1" }, { text: "Object", parts: [] }] },
    { name: "deep", text: "Object", parts: [], more: true },
    { name: "none", text: "Set(0)", parts: [] },
  ];
  const shown = (...open: string[]): string[] =>
    linesOf({ text: "Object", parts }, new Set(open)).map(
      ({ depth, name, text }) => `${" ".repeat(depth)}${name}=${text}`,
    );

  const rest = ["queue=Array(2) [1, {}]", "deep={ … }", "none=Set(0)"];
  assert.deepEqual(shown(), ['users=Map(1001) { "ann": {…}, … }', ...rest]);
  const users = ["users=Map(1001)", ' "ann"={ age: 7 }', " =and 1,000 more"];
  assert.deepEqual(shown("\nusers"), [...users, ...rest]);
  assert.equal(linesOf({ text: "Object", parts: [] }, new Set())[0]?.text, "{}");
});

test("a schedule shows its state, its runs and its last error, and trouble in a word", () => {
  const textOf = (cell: Cell): string => {
    if (typeof cell === "string" || "label" in cell) return Object(cell).label ?? cell;
    if ("bars" in cell) return `${cell.bars.length} bars`;
    if ("job" in cell)
      return cell.buttons.flatMap((one) => (one.isDisabled ? [] : one.action)).join(", ");
    return `${cell.isTrouble ? "!" : ""}${cell.text}/${cell.detail.replace(/^\d+ \w+, .*/, "date")}`;
  };
  const { rows, note } = jobTable(SCHEDULES);
  assert.deepEqual(
    rows.map((row) => row.slice(0, 4).map(textOf).join(" | ")),
    [
      "cleanup | 0 bars | !overdue/by 3 h 0 min | 2 min ago/1 attempt",
      "invoices | 0 bars | retrying/attempt 3 in 4 s | 2 min ago/failed, 5 attempts",
      "/Last error, 1 s ago: <b>No mail relay</b>",
      "sweep | 0 bars | ok/212 runs | 2 min ago/1 attempt",
    ],
  );
  assert.deepEqual(
    rows.flatMap((row) => row.slice(4).map(textOf)),
    [
      "!3 h 0 min late/date",
      "run, pause",
      "in 58 min/date",
      "run, retry, pause, cancel",
      "in 58 min/date",
      "run, pause",
    ],
  );
  assert.match(note, /holdfast jobs remove NAME/);

  const first = SCHEDULES.first.map(
    (one) => ({ ...one, state: "stuck", aheadMs: 7_200_000 }) as const,
  );
  const stuck = jobTable({ ...SCHEDULES, first });
  assert.equal(textOf(stuck.rows[0]?.[2] ?? ""), "!stuck/2 h 0 min ahead");
  assert.match(stuck.note, /holdfast jobs repair/);
});

test("the messages of members say member on the page, except in names and users' text", () => {
  const cases = [
    ["Node 1 follows node 2 in term 3.", "Member 1 follows member 2 in term 3."],
    ["Node 1 differs from nodes 2 and 3.", "Member 1 differs from members 2 and 3."],
    ["once all its nodes are running", "once all its members are running"],
    ["node-2:7101 doesn't vote for this node.", "node-2:7101 doesn't vote for this member."],
    ["Node ends when it is full: make some for /data/node 1", undefined],
    ["failed in schedule drain node 2, and gives up: this node is busy", undefined],
    ["ran command link (entry 7), which threw: this node has no node 4", undefined],
  ] as const;
  for (const [text, expected = text] of cases) assert.equal(reworded(text), expected);
});
