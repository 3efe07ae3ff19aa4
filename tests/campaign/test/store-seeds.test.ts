/** The store in simulated clusters: seeds that failed in the past, and new random seeds. */

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import type { Plan } from "@holdfast/sim";
import type { Profile } from "@holdfast/sim/internal";
import { parseSeeds, STORE_SEEDS_FILE } from "../src/seeds-file.ts";
import { replayCommand, type Source } from "../src/source.ts";
import { engine } from "../src/store-engine.ts";
import { runOnThread } from "./shared-thread.ts";

const REGRESSIONS = new URL("../../regressions/store/", import.meta.url);

async function passes(plan: Plan, from: Source, profile: Profile = {}): Promise<void> {
  const twice = plan.seed.endsWith("3");
  const { failure, outcome } = await runOnThread("store", plan, { twice, isWatched: twice });
  const replay = replayCommand("npm run sim -- --store", from, profile);
  assert.equal(failure, undefined, `${failure?.message}\nreplay: ${replay}`);
  assert.ok((outcome?.figures.operations.ok ?? 0) > 0, `No answers\nreplay: ${replay}`);
}

test("seeds that failed in the past pass", async () => {
  const known = parseSeeds(readFileSync(STORE_SEEDS_FILE, "utf8"));
  assert.ok(known.length > 0, "store-seeds.txt has no seeds");
  for (const { seed, profile } of known) {
    await passes(engine.plan(seed, profile), { kind: "seed", seed }, profile);
  }
});

test("plans that failed in the past pass", async () => {
  const names = readdirSync(REGRESSIONS);
  assert.ok(names.length > 0, "regressions/store has no plans");
  for (const name of names) {
    const plan = engine.fromJson(readFileSync(new URL(name, REGRESSIONS), "utf8"));
    await passes(plan, { kind: "file", path: `tests/campaign/regressions/store/${name}` });
  }
});

test("random seeds pass", async () => {
  const from = Number(process.env["HOLDFAST_SEED"] ?? randomInt(2 ** 31));
  const count = Number(process.env["HOLDFAST_SEEDS"] ?? 12);
  for (let seed = from; seed < from + count; seed++) {
    await passes(engine.plan(seed, {}), { kind: "seed", seed });
  }
});
