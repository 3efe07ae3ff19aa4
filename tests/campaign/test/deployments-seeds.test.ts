/**
 * Two simulated deployments under many seeds (fault:address-inherited, fault:address-changed,
 * fault:newcomer-lost, fault:all-disks-lost).
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Profile } from "@holdfast/sim";
import { engine } from "../src/deployments-engine.ts";
import { replayCommand } from "../src/source.ts";
import { runOnThread } from "./shared-thread.ts";

/** Resolves with the checks that have looked at something. */
async function passes(seed: number, profile: Profile): Promise<readonly string[]> {
  const twice = seed % 10 === 1;
  const plan = engine.plan(seed, profile);
  const { failure, outcome } = await runOnThread("deployments", plan, { twice, isWatched: twice });
  const replay = replayCommand("npm run sim -- --deployments", { kind: "seed", seed }, profile);
  assert.equal(failure, undefined, `${failure?.message}\nreplay: ${replay}`);
  return outcome?.marks ?? [];
}

test("seeds pass in which a deployment comes back from its backups", async () => {
  for (const seed of [1, 2, 3, 4]) {
    const marks = await passes(seed, { recipe: "restore" });
    assert.ok(marks.includes("restore: has the newest backup"));
  }
});

test("fault:restored-beside-living seeds pass, with a list and with discovery", async () => {
  for (const seed of [1, 2]) {
    const marks = await passes(seed, { recipe: "old-cluster" });
    assert.equal(marks.filter((mark) => mark.startsWith("old cluster:")).length, 3);
  }
});

test("restore-12 seeds pass in which restored clusters meet a rival, or grow and meet the old one", async () => {
  for (const seed of [1, 2]) {
    for (const [recipe, topic] of [
      ["rivals", "rivals:"],
      ["moved", "joined:"],
    ] as const) {
      const marks = await passes(seed, { recipe });
      assert.equal(marks.filter((mark) => mark.startsWith(topic)).length, 2);
    }
  }
});

test("application-20 a seed passes in which a command changes after a learner has left", async () => {
  const marks = await passes(2, { recipe: "scale-down" });
  assert.equal(marks.filter((mark) => mark.startsWith("scale-down:")).length, 2);
});

test("application-21 seeds pass in which versions are activated and taken back", async () => {
  for (const seed of [1, 2]) {
    const marks = await passes(seed, { recipe: "activation" });
    assert.ok(marks.includes("activation: the status shows what waits"));
  }
});

test("seeds pass with each kind of episode", async () => {
  for (const recipe of ["inherit", "abandon", "slow", "remove", "move", "stray", "wait"]) {
    assert.ok((await passes(2, { recipe })).includes("deployments: each serves its own data"));
  }
});
