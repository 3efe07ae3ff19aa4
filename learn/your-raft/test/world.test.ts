/** The verdicts, the network, and plans as data. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { drawPlan, nearbyPlan } from "../src/search/draw.ts";
import type { Output, Subject } from "../src/subject.ts";
import { isPlan } from "../src/world/plan.ts";
import { play } from "../src/world/play.ts";
import { hashOf } from "../src/world/run.ts";
import { control } from "./control/control.ts";
import { planOf, scripted } from "./control/scripted.ts";

const apply = (index: number, command: string): Output => ({ kind: "apply", index, command });
const leads = (term: number): Output => ({ kind: "state", term, isLeader: true });
const restore = (index: number, commands: string[] | null): Output => ({
  kind: "restore",
  index,
  commands,
});
const started: Output = { kind: "started", command: "A", index: 2, term: 1 };
const older = (subject: Subject): Subject => ({
  ...subject,
  traits: { hasSnapshots: true, mayRepeat: true },
});
const WITH_SNAPSHOTS = { ...planOf(), snapshotEvery: 5 };
/** A script never agrees on a new command, so this is its verdict if it breaks nothing else. */
const SAFE = "No progress";

const CASES: [string, Output[][], string][] = [
  ["two leaders of a term", [[leads(1)], [leads(1)]], "Election Safety"],
  ["leaders of two terms", [[leads(1)], [leads(2)]], SAFE],
  ["two commands at an index", [[apply(1, "A")], [apply(1, "B")]], "State Machine Safety"],
  ["another index than Start gave", [[started, apply(1, "A")]], "Index from Start"],
  ["another index than Start gives later", [[apply(1, "A"), started]], "Index from Start"],
  ["a gap", [[apply(2, "B")]], "Order on applyCh"],
  [
    "an entry after a newer snapshot",
    [[restore(2, ["A", "B"]), apply(1, "A")]],
    "Order on applyCh",
  ],
  ["the entry after a snapshot", [[restore(1, ["A"]), apply(2, "B")]], SAFE],
  ["a snapshot of another index", [[restore(2, ["A"])]], "Snapshot"],
  ["an empty snapshot", [[restore(2, null)]], "Snapshot"],
  ["a panic", [[{ kind: "panic", message: "no", stack: [] }]], "Panic"],
];

for (const [name, outputs, check] of CASES) {
  test(`the verdict on ${name} is ${check === SAFE ? "that it is safe" : check}`, () => {
    const subject = scripted(outputs.map((step) => [step]));
    assert.equal(play(subject, WITH_SNAPSHOTS).failure?.check, check);
  });
}

test("a repeated index fails only where the course's tests forbid it", () => {
  const subject = scripted([[[apply(1, "A"), apply(1, "A")]]]);
  assert.equal(play(subject, WITH_SNAPSHOTS).failure?.check, "Order on applyCh");
  assert.equal(play(subject, planOf()).failure?.check, SAFE);
  assert.equal(play(older(subject), WITH_SNAPSHOTS).failure?.check, SAFE);
});

test("only older editions may go on after a crash where they stopped applying", () => {
  const resuming = (): Subject => {
    const lives = [apply(1, "A"), apply(2, "B")].map((output) => [[output]]);
    return {
      ...scripted([]),
      spawn: (id) => scripted(id === 0 ? lives.splice(0, 1) : []).spawn(id),
    };
  };
  const plan = planOf(["wait", [], 5], ["restart", [0]]);
  assert.equal(play(resuming(), plan).failure?.check, "Order on applyCh");
  assert.equal(play(older(resuming()), plan).failure?.check, SAFE);
});

test("a run that exhausts its steps has no verdict", () => {
  const { verdict, failure } = play(control(), planOf(), { stepsMax: 10 });
  assert.deepEqual([verdict, failure], ["none", undefined]);
});

test("a run replays from JSON, watched or not, and a nearby run differs", () => {
  const subject = control();
  const run = play(subject, drawPlan(subject, 2, "D"));
  const saved: unknown = JSON.parse(JSON.stringify(run.plan));
  assert.ok(isPlan(saved));
  assert.equal(hashOf(play(subject, saved, { isWatched: true })), hashOf(run));
  assert.ok(isPlan(nearbyPlan(saved, 1)));
  assert.notEqual(hashOf(play(subject, nearbyPlan(saved, 1))), hashOf(run));
});

test("no request arrives twice, and no call ends twice", () => {
  const plan = { ...drawPlan(control(), 3, "C"), lossPercent: 10, heldPercent: 50 };
  const stages = play(control(), plan).events.flatMap((event) =>
    "call" in event ? `${event.call.id} ${event.kind.replace("lost", "return")}` : [],
  );
  assert.ok(stages.length > 100);
  assert.equal(new Set(stages).size, stages.length);
});

test("each part of the lab gets only what it has to handle", () => {
  const features = ["started", "restart", "snapshot"] as const;
  for (const [count, part] of (["A", "B", "C", "D"] as const).entries()) {
    const runs = [1, 2, 3].map((seed) => play(control(), drawPlan(control(), seed, part)));
    const kinds = new Set(runs.flatMap(({ events }) => events.map(({ kind }) => kind)));
    assert.deepEqual(
      features.filter((kind) => kinds.has(kind)),
      features.slice(0, count),
    );
    assert.ok(runs.every(({ verdict }) => verdict === "passed"));
  }
});

test("a damaged plan is rejected", () => {
  const changes = [
    { size: 1000 },
    { seed: "1" },
    { part: "E" },
    { moves: [null] },
    { moves: [{ kind: "toString", servers: [], waitMs: 0 }] },
    { pauses: [{ place: 0, longestMs: 0 }] },
    planOf(["restart", [3]]),
    planOf(["wait", [], -1]),
  ];
  assert.equal(isPlan(null), false);
  for (const change of changes)
    assert.equal(isPlan({ ...planOf(), ...change }), false, JSON.stringify(change));
});
