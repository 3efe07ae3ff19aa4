/** Simulated replicas with one DNS name (fault:dns-wrong, fault:scaling), under many seeds. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Profile } from "@holdfast/sim";
import { engine } from "../src/discovery-engine.ts";
import { FEATURES } from "../src/features.ts";
import { replayCommand } from "../src/source.ts";
import { runOnThread } from "./shared-thread.ts";

/** Resolves with the checks that have looked at something. */
async function passes(seed: number, profile: Profile): Promise<readonly string[]> {
  const twice = seed % 10 === 1;
  const plan = engine.plan(seed, profile);
  const { failure, outcome } = await runOnThread("discovery", plan, { twice, isWatched: twice });
  const replay = replayCommand("npm run sim -- --discovery", { kind: "seed", seed }, profile);
  assert.equal(failure, undefined, `${failure?.message}\nreplay: ${replay}`);
  return outcome?.marks ?? [];
}

test("seeds with discovery pass with each kind of episode", async () => {
  const recipes = ["scale", "redeploy", "outage", "roll", "addresses", "volumes", "flap", "add"];
  recipes.push("restore", "restore");
  for (const [at, recipe] of recipes.entries()) {
    assert.ok((await passes(1 + at, { recipe })).includes("healing: changes stop"));
  }
});

test("a replica that stays ill harms no caller on the others, and keeps no new one out", async () => {
  // A leader that is busy, has a slow disk or a thin link, and a learner with a full disk.
  for (const seed of [13, 16, 19, 28]) await passes(seed, { recipe: "minority" });
});

test("a cluster goes on once a silent address has left DNS", async () => {
  for (const recipe of ["silent-address", "beside-silence"]) await passes(2, { recipe });
});

test("a service under one DNS name meets all other features in one run", async () => {
  const drawn = engine.plan(21, { recipe: "automatic" });
  assert.ok(drawn.service !== undefined);
  const service = {
    ...drawn.service,
    ...{ episodes: ["deploy", "burst"], change: "version", etcd: "auth", priorities: [1, 2, 3] },
    ...{ hasValuesOnDisk: true, hasSizedDisks: true, logMemoryBytes: 500 },
  };
  const options = { twice: false, isWatched: false };
  const { failure, outcome } = await runOnThread("discovery", { ...drawn, service }, options);
  assert.equal(failure, undefined, failure?.message);
  const unmet = FEATURES.filter((feature) => !outcome?.features?.includes(feature));
  assert.deepEqual(unmet, ["older release"]);
});
