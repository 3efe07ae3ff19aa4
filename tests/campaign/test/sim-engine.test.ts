/** The engine that simulates clusters: marks, narration and recorded traces. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAYBE_POINTS, RAFT_MARKS, REPLICA_MARKS } from "@holdfast/sim";
import { readTrace } from "@holdfast/trace";
import { runPlanned } from "../src/run-job.ts";
import { engine, UNREACHABLE_MARKS } from "../src/sim-engine.ts";

const PROFILE = { nodes: 3, safetyMs: 3000 } as const;

test("the engine has all marks except the unreachable ones", () => {
  const all = [...RAFT_MARKS, ...REPLICA_MARKS, ...MAYBE_POINTS].map(({ name }) => name);
  for (const name of UNREACHABLE_MARKS.keys())
    assert.ok(all.includes(name), `${name} is not a mark`);
  assert.equal(engine.marks.length, all.length - UNREACHABLE_MARKS.size);
  assert.ok(engine.marks.length > 80);
});

test("runs reach only known marks", async () => {
  for (const seed of [1, 2, 3]) {
    const { outcome } = await runPlanned(engine, engine.plan(seed, {}), {});
    assert.ok((outcome?.marks.length ?? 0) > 0);
    for (const mark of outcome?.marks ?? []) assert.ok(engine.marks.includes(mark), mark);
  }
});

test("a run with an observer has the same result, and its trace can be read", async () => {
  const plan = engine.plan(11, PROFILE);
  const plain = await runPlanned(engine, plan, {});
  assert.equal(plain.failure, undefined);
  const narrated: string[] = [];
  const recorded: string[] = [];
  const watched = await runPlanned(engine, plan, {
    narrate: (line) => void narrated.push(line),
    record: (line) => void recorded.push(line),
  });
  assert.deepEqual(watched.outcome, plain.outcome);
  const [recording, ...more] = readTrace(recorded);
  assert.deepEqual(more, []);
  assert.equal(recording?.header.seed, "11");
  assert.deepEqual(recording.header.nodes, [1, 2, 3]);
  assert.equal(recording.events.length, recorded.length - 1);
  assert.ok(narrated.length > 100 && narrated.length < recorded.length);
  assert.ok(narrated.some((line) => line.includes("leader of term")));
  assert.ok(!narrated.some((line) => line.includes("disk: sync ") && line.endsWith(" ok")));
});

test("a plan survives conversion to JSON and back", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const plan = engine.plan(seed, {});
    assert.deepEqual(engine.fromJson(engine.toJson(plan)), plan);
    assert.ok(engine.describe(plan).length > 2);
  }
});
