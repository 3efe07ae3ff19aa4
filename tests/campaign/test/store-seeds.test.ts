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

/** A single store that is saved so often that a snapshot finds it too small for packs. */
const SHRINKING: Profile = {
  nodes: 1,
  safetyMs: 20_000,
  faults: ["crash"],
  knobs: { snapshotEveryEntries: 1 },
  load: { thinkMs: 100, clients: 1, reads: 0, valueBytes: 8 },
};
const STORM: Profile = {
  recipe: "snapshot-storm",
  nodes: 3,
  load: { thinkMs: 100, clients: 2, reads: 0 },
};
const AS_IMAGE = { "snapshots: send a checkpoint as one image": 500 };

/**
 * Plans for the marks that few seeds reach. They run only while a mark is missing. The later ones
 * are spares, because a change to the code changes what a seed does.
 */
const RARE_PLANS: readonly Plan[] = [
  { shrinking: 9, storm: 18 },
  { shrinking: 36, storm: 43 },
  { shrinking: 45, storm: 47 },
  { shrinking: 14, storm: 49 },
  { shrinking: 35, storm: 40 },
  { shrinking: 52, storm: 42 },
].flatMap(({ shrinking, storm }) => [
  engine.plan(shrinking, SHRINKING),
  { ...engine.plan(storm, STORM), maybe: AS_IMAGE },
]);

/** Returns the marks that the run has reached. */
async function passes(plan: Plan, from: Source, profile: Profile = {}): Promise<readonly string[]> {
  const twice = plan.seed.endsWith("3");
  const { failure, outcome } = await runOnThread("store", plan, { twice, isWatched: twice });
  const replay = replayCommand("npm run sim -- --store", from, profile);
  assert.equal(failure, undefined, `${failure?.message}\nreplay: ${replay}`);
  assert.ok((outcome?.figures.operations.ok ?? 0) > 0, `No answers\nreplay: ${replay}`);
  return outcome?.marks ?? [];
}

test("seeds that failed in the past pass, and with a few more they reach every mark", async () => {
  const known = parseSeeds(readFileSync(STORE_SEEDS_FILE, "utf8"));
  assert.ok(known.length > 0, "store-seeds.txt has no seeds");
  let missing = engine.marks;
  for (const { seed, profile } of known) {
    const reached = await passes(engine.plan(seed, profile), { kind: "seed", seed }, profile);
    missing = missing.filter((mark) => !reached.includes(mark));
  }
  for (const plan of RARE_PLANS) {
    if (missing.length === 0) break;
    const { failure, outcome } = await runOnThread("store", plan, {
      twice: false,
      isWatched: false,
    });
    assert.equal(failure, undefined, `seed ${plan.seed} of RARE_PLANS: ${failure?.message}`);
    missing = missing.filter((mark) => !outcome?.marks.includes(mark));
  }
  assert.deepEqual(missing, []);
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
  const count = Number(process.env["HOLDFAST_SEEDS"] ?? 4);
  for (let seed = from; seed < from + count; seed++) {
    await passes(engine.plan(seed, {}), { kind: "seed", seed });
  }
});
