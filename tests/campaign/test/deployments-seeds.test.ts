/**
 * Two simulated deployments under many seeds (fault:address-inherited, fault:address-changed,
 * fault:newcomer-lost, fault:all-disks-lost).
 */

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Profile } from "@holdfast/sim/internal";
import { engine } from "../src/deployments-engine.ts";
import { DEPLOYMENTS_SEEDS_FILE, parseSeeds } from "../src/seeds-file.ts";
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

test("seeds of two deployments that failed in the past pass", async () => {
  const known = parseSeeds(readFileSync(DEPLOYMENTS_SEEDS_FILE, "utf8"));
  assert.ok(known.length > 0, "deployments-seeds.txt has no seeds");
  for (const { seed, profile } of known) await passes(seed, profile);
});

test("random seeds pass in which a deployment comes back from its backups", async () => {
  const from = Number(process.env["HOLDFAST_SEED"] ?? randomInt(2 ** 31));
  for (let seed = from; seed < from + 4; seed++) {
    const marks = await passes(seed, { recipe: "restore" });
    assert.ok(marks.includes("restore: has the newest backup"));
  }
});

test("fault:restored-beside-living random seeds pass, with a list and with discovery", async () => {
  const from = Number(process.env["HOLDFAST_SEED"] ?? randomInt(2 ** 31));
  for (const seed of [from, from + 1]) {
    const marks = await passes(seed, { recipe: "old-cluster" });
    assert.equal(marks.filter((mark) => mark.startsWith("old cluster:")).length, 3);
  }
});

test("application-21 random seeds pass in which versions are activated and taken back", async () => {
  const from = Number(process.env["HOLDFAST_SEED"] ?? randomInt(2 ** 31));
  for (const seed of [from, from + 1]) {
    const marks = await passes(seed, { recipe: "activation" });
    assert.ok(marks.includes("activation: the status shows what waits"));
  }
});

test("random seeds pass with each kind of episode", async () => {
  const from = Number(process.env["HOLDFAST_SEED"] ?? randomInt(2 ** 31));
  for (const recipe of ["inherit", "abandon", "slow", "remove", "move", "stray", "wait"]) {
    assert.ok((await passes(from, { recipe })).includes("deployments: each serves its own data"));
  }
});
