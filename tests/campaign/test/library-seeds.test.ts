/** Members and clients in simulated clusters, under a few seeds of each kind. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { assert as invariant } from "@holdfast/raft";
import type { Profile } from "@holdfast/sim";
import { hostPump } from "@holdfast/virtual";
import type { RunResult } from "../src/job.ts";
import { CHECKS, RECIPE_MARKS } from "../src/library/checks/checks.ts";
import { runLibrary } from "../src/library/run.ts";
import { SCRIPTS } from "../src/library/scripts.ts";
import { engine } from "../src/library-engine.ts";
import { replayCommand } from "../src/source.ts";
import { Tally } from "../src/tally.ts";
import { WORLDS } from "../src/worlds.ts";
import { runOnThread } from "./shared-thread.ts";

async function passes(seed: number, profile: Profile = {}): Promise<RunResult> {
  const plan = engine.plan(seed, profile);
  const twice = plan.seed.endsWith("3");
  const result = await runOnThread("library", plan, { twice, isWatched: twice });
  const replay = replayCommand("npm run sim -- --library", { kind: "seed", seed }, profile);
  assert.equal(result.failure, undefined, `${result.failure?.message}\nreplay: ${replay}`);
  return result;
}

test("seeds of the library pass, and the checks look at something", async () => {
  const tally = new Tally();
  const isEnough = (): boolean =>
    tally.seeds >= 6 && (tally.checked.size >= 30 || tally.seeds >= 24);
  for (let seed = 1; !isEnough(); seed++) {
    tally.add(seed, await passes(seed));
  }
  assert.ok(tally.checked.size >= 30, `Only ${tally.checked.size} checks ran`);
});

for (const [recipe, check] of [
  ["requests", "requests: the history is the model's"],
  ["waits", "watch: a busy worker wakes"],
  ["careless", "kv.write: commands, keys and maps keep their order"],
  ["disputes", "disputes: no accepted order is lost"],
  ["billing", "keys: a repeat gets the first answer"],
  ["malformed", "malformed: a message is refused"],
] as const) {
  test(`a seed of the recipe ${recipe} passes, and reaches its check`, async () => {
    const [seed, profile] = [4, { recipe }];
    const { outcome } = await passes(seed, profile);
    assert.ok(outcome?.marks.includes(check));
  });
}

test("an empty member gets no place by itself, and names the remedy", async () => {
  const { outcome } = await passes(5, { recipe: "strangers" });
  assert.ok(outcome?.marks.includes("strangers: names the remedy"));
});

test("a seed of the recipe mishaps passes, and reaches its check", async () => {
  const { outcome } = await passes(1, { recipe: "mishaps" });
  assert.ok(outcome?.marks.includes("mishaps: a flipped bit is repaired"));
});

test("a failed assertion fails the run, even if its error is caught", async () => {
  const plan = engine.plan(1, { recipe: "keys", nodes: 3, safetyMs: 1000, faults: "none" });
  const { failure } = await runLibrary(plan, hostPump, (scheduler) => {
    scheduler.after(100, () => assert.throws(() => invariant(false, "planted")));
    return undefined;
  });
  assert.equal(failure?.message, "InvariantError: planted");
});

/** These look only at a store with packs, which the next plan lacks. */
const OF_DAMAGED_PACKS = ["recover: saves what is sound", "recover: names what it loses"];

test("fault:restore and fault:recover: a run goes on through four clusters, and checks each", async () => {
  const drawn = engine.plan(1, { recipe: "keys", nodes: 3, safetyMs: 3000, faults: "none" });
  const disasters = ["restore", "restore", "recover"] as const;
  const plan = { ...drawn, clients: 1, features: [], calls: 10, disasters };
  const { failure, outcome } = await runOnThread("library", plan, {
    twice: false,
    isWatched: false,
  });
  assert.equal(failure, undefined);
  assert.deepEqual(outcome?.figures.faults, { restore: 2, recover: 1 });
  const checks = CHECKS.slice(CHECKS.indexOf("backup: has all earlier writes"));
  assert.deepEqual(
    checks.filter((check) => !outcome?.marks.includes(check)),
    OF_DAMAGED_PACKS,
  );
});

test("fault:bit-rot: recoveries meet damaged packs, and check what is saved and what is lost", async () => {
  let missing = OF_DAMAGED_PACKS;
  for (let seed = 1; seed <= 300 && missing.length > 0; seed++) {
    // Plain members keep one snapshot, so damage to its packs more often needs a salvage.
    const plan = engine.plan(seed, { recipe: "recoveries", isPlain: true });
    if (plan.packBytes === undefined || plan.snapshotEvery === 0) continue;
    const { failure, outcome } = await runOnThread("library", plan, {
      twice: false,
      isWatched: false,
    });
    assert.equal(failure, undefined, `seed ${seed}`);
    missing = missing.filter((check) => !outcome?.marks.includes(check));
  }
  assert.deepEqual(missing, []);
});

async function reachesItsMarks(recipe: string, run: (seed: number) => Promise<RunResult>) {
  let missing = RECIPE_MARKS[recipe] ?? assert.fail();
  for (let seed = 1; seed <= 100 && missing.length > 0; seed++) {
    const { outcome } = await run(seed);
    missing = missing.filter((mark) => !outcome?.marks.includes(mark));
  }
  assert.deepEqual(missing, []);
}

test("application-19 application-20 deployments of changed code pass, and reach each of their checks", async () => {
  await reachesItsMarks("deploys", (seed) => passes(seed, { recipe: "deploys" }));
});

test("schedules pass and reach each of their checks, while rules change and processes close", async () => {
  const profile = { recipe: "schedules", faults: ["close" as never] };
  // A task outlasts `close` only on a client, and is checked only if no other fault follows soon.
  const calm = { members: 1, clients: 4, isAimed: true, faultGapMs: 8000, strikes: [] };
  await reachesItsMarks("schedules", async (seed) => {
    if (seed % 2 === 1) return await passes(seed, profile);
    const plan = { ...engine.plan(seed, profile), ...calm, upgrade: "none" };
    const result = await runOnThread("library", plan, { twice: false, isWatched: false });
    assert.equal(result.failure, undefined, `seed ${seed}: ${result.failure?.message}`);
    return result;
  });
});

test("operators change the members, adopt a file, read large values and import keys", async () => {
  const profile = { recipe: "operators" };
  for (const seed of [21, 22, 23, 25]) await passes(seed, profile);
});

test("a member that stays ill harms no caller on the other members", async () => {
  // One seed for each illness of a leader, then a learner that hears nothing, and three cuts.
  const ofLeader = Array.from({ length: 13 }, (_, nth) => 13 + nth);
  for (const seed of [...ofLeader, 33, 39, 53, 69]) await passes(seed, { recipe: "minority" });
});

test("links-2 links-4 links-5 links-8 thin links cost no election, no lock and no copy", async () => {
  // The other scenes add little to these, and each takes seconds.
  for (const seed of [1, 2, 4, 5, 6]) await passes(seed, { recipe: "links" });
});

test("schedules-7 schedules-8 runs fail over, reach their time limit, are canceled and outlast releases", async () => {
  const profile = { recipe: "runs" };
  for (const seed of [4, 5, 6, 7, 8, 9]) await passes(seed, profile);
});

test("schedules-4 schedules-8 workers hang, are busy, reload and meet scripts, while hosts change", async () => {
  for (const seed of [1, 2, 3, 4, 5, 6]) await passes(seed, { recipe: "workers" });
});

test("locks-19 locks-20 blocked processes keep their names, and frozen ones lose them", async () => {
  for (const seed of [1, 2, 3, 4, 6]) await passes(seed, { recipe: "blocks" });
});

test("schedules-13 open failures outlast their rows, among faults", async () => {
  await passes(1, { recipe: "backlog" });
});

test("schedules-9 schedules-11 the history is true, and retries and pauses hold, among faults", async () => {
  // One seed for each value of `missed`.
  for (const seed of [1, 2, 3]) await passes(seed, { recipe: "history" });
});

test("all kinds of values, bad input, bad releases and large maps pass while members crash", async () => {
  const profile = { recipe: "api" };
  // One seed for each episode except the slowest. Seed 12 once ran out of planned disk space.
  for (const seed of [12, 19, 14, 15, 16]) await passes(seed, profile);
});

test("four versions, an inherited migration and new builds pass while members crash", async () => {
  const profile = { recipe: "versions" };
  for (const seed of [1, 5]) await passes(seed, profile);
});

test("application-23 abandoned rollouts, commands that return and unequal limits pass", async () => {
  for (const seed of [1, 9]) await passes(seed, { recipe: "rollouts" });
});

test("a release runs each script, since no seed draws one by itself", () => {
  const { recipes = [] } = WORLDS.find(({ flag }) => flag === "library") ?? assert.fail();
  const missing = Object.keys(SCRIPTS).filter((script) => !recipes.includes(script));
  assert.deepEqual(missing, []);
});

test("a plan of the library survives JSON, and a profile with an unknown name is refused", () => {
  const plan = engine.plan(1, { recipe: "locks", faults: ["crash"], nodes: 5 });
  assert.deepEqual([plan.families, plan.faults, plan.members], [["locks"], ["crash"], 5]);
  assert.deepEqual(engine.fromJson(engine.toJson(plan)), plan);
  assert.throws(() => engine.plan(1, { recipe: "snapshot-storm" }), { code: "SIM_PLAN" });
});
