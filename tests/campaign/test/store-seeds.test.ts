/** The store in simulated clusters, under a few seeds. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan, Profile } from "@holdfast/sim";
import { replayCommand } from "../src/source.ts";
import { engine } from "../src/store-engine.ts";
import { runOnThread } from "./shared-thread.ts";

const SEEDS: readonly (readonly [number, Profile])[] = [
  ...[1, 2, 3, 4, 5, 6].map((seed) => [seed, {}] as const),
  [1, { recipe: "snapshot-under-load" }],
  [1, { recipe: "snapshot-storm" }],
  [1, { recipe: "damage-minority" }],
];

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
async function passes(seed: number, profile: Profile): Promise<readonly string[]> {
  const plan = engine.plan(seed, profile);
  const twice = plan.seed.endsWith("3");
  const { failure, outcome } = await runOnThread("store", plan, { twice, isWatched: twice });
  const replay = replayCommand("npm run sim -- --store", { kind: "seed", seed }, profile);
  assert.equal(failure, undefined, `${failure?.message}\nreplay: ${replay}`);
  assert.ok((outcome?.figures.operations.ok ?? 0) > 0, `No answers\nreplay: ${replay}`);
  return outcome?.marks ?? [];
}

test("seeds of the store pass, and with a few plans they reach every mark", async () => {
  let missing = engine.marks;
  for (const [seed, profile] of SEEDS) {
    const reached = await passes(seed, profile);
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
