/** Plans as text are complete. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { describePlan, drawPlan, FAULT_KINDS } from "@holdfast/sim";
import { describeFault } from "../src/faults/faults.ts";

test("every fault has a line with its time and number, and no value is missing", () => {
  const kinds = new Set<string>();
  for (let seed = 0; seed < 60; seed++) {
    const plan = drawPlan(seed, { nodes: 5, faults: "all" });
    const lines = describePlan(plan);
    for (const line of lines) {
      assert.doesNotMatch(line, /undefined|NaN|\[object|\n/);
    }
    for (const fault of plan.faults) {
      kinds.add(fault.kind);
      const line = describeFault(fault);
      assert.ok(line.includes(`${(fault.at / 1000).toFixed(3)} s  #${fault.id}  `), line);
      assert.ok(lines.includes(line), line);
    }
  }
  assert.deepEqual([...kinds].sort(), [...FAULT_KINDS].sort());
});

test("unusual settings are mentioned, with the options of single nodes after the common ones", () => {
  const lines = describePlan(
    drawPlan(7, { knobs: { segmentBytes: 4096 }, recipe: "segment-rotation" }),
  );
  assert.match(lines[0] ?? "", /^\d nodes, \d+ clients \d+ ms apart for 20000 ms; then /);
  assert.ok(lines.includes("recipe: segment-rotation"));
  assert.ok(lines.some((line) => /^options: .*\bsegmentBytes 4096\b/.test(line)));
  const other = Array.from({ length: 20 }, (_, seed) => drawPlan(seed)).find(
    ({ nodeKnobs }) => Object.keys(nodeKnobs).length > 0,
  );
  assert.ok(other !== undefined);
  const [id] = Object.keys(other.nodeKnobs);
  assert.ok(describePlan(other).some((line) => line.startsWith(`node ${id}: `)));
});

test("faults read as sentences", () => {
  const ending = { power: true, keep: "none", downMs: 50 } as const;
  const cases = [
    [
      { kind: "crash", who: "leader", ...ending },
      "crash of the leader, power lost, none of the unsynced data stays, back after 50 ms",
    ],
    [
      { kind: "outage", power: false, keep: "all" },
      "crash of all nodes, the machine stays up, down until the end",
    ],
    [
      {
        kind: "crash-on",
        who: 2,
        moment: { on: "send", message: "vote-response" },
        nth: 1,
        ...ending,
      },
      "crash of node 2 at packet 1 of vote-response from now on, " +
        "power lost, none of the unsynced data stays, back after 50 ms",
    ],
    [
      { kind: "corrupt", shape: "all", damaged: 20, forMs: 700 },
      "all links, 20 of 1000 damaged for 700 ms",
    ],
    [
      { kind: "partition", shape: { kind: "split", groups: [[1, 2], [3]] }, forMs: 700 },
      "{1, 2} from {3}, cut for 700 ms",
    ],
    [
      { kind: "clog", shape: { kind: "deaf", who: 3 }, forMs: 700, lanes: ["snapshot"] },
      "node 3 deaf, lane snapshot only, clogged for 700 ms",
    ],
    [
      { kind: "break", shape: { kind: "mute", who: "leader" }, lanes: ["vote", "append"] },
      "the leader mute, lanes vote and append only, connections break",
    ],
    [
      { kind: "disk-error", who: 1, operation: "sync", code: "io", times: 2 },
      "sync of node 1 fails with io, the next 2 times",
    ],
    [{ kind: "disk-dead", who: 3 }, "disk of node 3 is dead from now on"],
    [
      {
        kind: "disk-damage",
        who: 2,
        area: "wal",
        place: "middle",
        damage: "misdirected-write",
        downMs: 20,
      },
      "node 2 crashes, misdirected-write at the middle of its wal, back after 20 ms",
    ],
  ] as const;
  for (const [what, text] of cases) {
    assert.equal(describeFault({ id: 3, at: 1500, ...what }), `  1.500 s  #3  ${text}`);
  }
});
