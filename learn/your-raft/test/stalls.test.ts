/** Scenarios on the course's network: what they find, whom they spare, and what they tell. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Jobs } from "../src/command/jobs.ts";
import { NoVerdict } from "../src/no-verdict.ts";
import { attempt, confirmed, drawScenario, scenarioPlan } from "../src/search/stalls.ts";
import { storyOf, storyText } from "../src/story/story.ts";
import type { Goroutine, Subject } from "../src/subject.ts";
import { isPlan } from "../src/world/plan.ts";
import { play } from "../src/world/play.ts";
import { hashOf } from "../src/world/run.ts";
import { BUGS, search, shortened } from "./control/bugs.ts";
import { control } from "./control/control.ts";
import { scripted } from "./control/scripted.ts";
import { STALLS } from "./control/stalls.ts";

for (const [name, { subject, words }] of Object.entries(STALLS)) {
  test(`a stall is found, replayed and explained if ${name}`, () => {
    const { run } = search(subject, 200);
    assert.equal(run?.failure?.check, "No progress");
    const saved: unknown = JSON.parse(JSON.stringify(run.plan));
    assert.ok(isPlan(saved));
    const [watched] = new Jobs(subject, () => subject, {}).watch(saved);
    assert.ok(watched?.story !== undefined);
    assert.equal(hashOf(watched.run), hashOf(run));
    const lines = storyText(watched.story).split("\n");
    assert.match(lines.join(" "), /stalls with 7 of \d+ seeds/);
    assert.match(lines.join(" "), words);
    assert.ok(lines.length <= 25, lines.join("\n"));
  });
}

test("a stall that few other seeds show is not a failure", () => {
  for (const [period, verdict, sample] of [
    [100, "passed", { stalls: 1, seeds: 6 }],
    [4, "passed", { stalls: 5, seeds: 20 }],
    [2, "failed", { stalls: 7, seeds: 13 }],
  ] as const) {
    let runs = -1;
    const unlucky: Subject = {
      ...control(),
      spawn: (id) => {
        if (id === 0) runs++;
        return (runs % period === 0 ? scripted([]) : control()).spawn(id);
      },
    };
    const run = confirmed(unlucky, play(unlucky, scenarioPlan("minority", 1, "B")));
    assert.deepEqual([run.verdict, run.sample], [verdict, sample]);
  }
});

test("on the course's network, a lost call takes up to 7 s and a reply up to 2.2 s", () => {
  const { events } = play(control(), scenarioPlan("slow-replies", 1, "B"));
  const waits = (kind: "lost" | "return"): number[] =>
    events.flatMap((event) => (event.kind === kind ? event.at - event.call.sentAt : []));
  const [lostMs, replyMs] = [Math.max(...waits("lost")), Math.max(...waits("return"))];
  assert.ok(lostMs > 5000 && lostMs < 7001, `${lostMs}`);
  assert.ok(replyMs > 1200 && replyMs < 2230, `${replyMs}`);
});

test("part A gets no scenario with commands, and part B none with long logs and slow replies", () => {
  const [a, b] = (["A", "B"] as const).map((part) => [
    ...new Set(
      Array.from({ length: 100 }, (_, k) => drawScenario(k + 1, part)?.scenario ?? []).flat(),
    ),
  ]);
  assert.deepEqual([a, b], [["elections"], ["minority", "elections", "slow-replies", "backup"]]);
});

test("a scenario that exceeds a limit has no verdict", () => {
  const loud = control({
    after: () => {
      throw new NoVerdict("A server prints endlessly");
    },
  });
  assert.equal(attempt(loud, scenarioPlan("backup", 1, "B")).verdict, "none");
});

test("the story of a stall names a lock's holder, and fits 25 lines with any number of fields", () => {
  const stack = [{ line: "raft.go:9", within: "ticker" }];
  const holder: Goroutine = {
    id: 1,
    waitsFor: "call",
    isService: false,
    holds: ["raft.go:8"],
    stack,
  };
  const steps = ["0", "1"].map((value) => {
    const changed = Object.fromEntries(Array.from({ length: 400 }, (_, k) => [`field${k}`, value]));
    return [{ kind: "fields", changed } as const];
  });
  const subject = scripted([steps], [holder, { ...holder, id: 2, waitsFor: "lock", holds: [] }]);
  const run = play(subject, scenarioPlan("elections", 1, "A"), { isWatched: true });
  const text = storyText(storyOf(subject, run));
  assert.match(text, /waits for a reply at raft.go:9 .* lock from raft.go:8/);
  assert.ok(text.split("\n").length <= 25, text);
});

test("a scenario also checks safety, and that story fits 25 lines", () => {
  const subject = control(BUGS["heartbeat unchecked"]);
  const run = play(subject, scenarioPlan("slow-replies", 5, "D"));
  assert.equal(run.failure?.check, "State Machine Safety");
  const short = shortened(subject, run);
  assert.ok(short.steps < run.steps);
  const text = storyText(storyOf(subject, short));
  assert.ok(text.split("\n").length <= 25, text);
});

test("a plan with an unknown scenario, or with the wrong size for it, is rejected", () => {
  for (const change of [{ scenario: "toString" }, { scenario: null }, { size: 3 }])
    assert.equal(isPlan({ ...scenarioPlan("backup", 1, "B"), ...change }), false);
});
