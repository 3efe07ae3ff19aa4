/** A few seeds of each simulator, for the quick tier. The slow tier has many, and random ones. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { engine as library } from "../src/library-engine.ts";
import { engine as sim } from "../src/sim-engine.ts";
import { engine as store } from "../src/store-engine.ts";
import { runOnThread } from "./shared-thread.ts";

const SEEDS = 3;
const SIMULATORS = [
  ["sim", sim, ""],
  ["store", store, " --store"],
  ["library", library, " --library"],
] as const;

for (const [workload, engine, flag] of SIMULATORS) {
  test(`the first ${SEEDS} seeds of npm run sim --${flag} pass`, async () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const how = { twice: false, isWatched: false };
      const { failure, outcome } = await runOnThread(workload, engine.plan(seed, {}), how);
      assert.equal(failure, undefined, `seed ${seed}: ${failure?.message}`);
      assert.ok((outcome?.figures.events ?? 0) > 100, `seed ${seed} did nothing`);
    }
  });
}
