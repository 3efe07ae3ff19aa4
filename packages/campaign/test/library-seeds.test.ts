/** Members and clients in simulated clusters: seeds that failed in the past, and new random seeds. */

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import type { Profile } from "@holdfast/sim/internal";
import { LIBRARY_ENGINE } from "../src/engine.ts";
import { engine } from "../src/library-engine.ts";
import { LIBRARY_SEEDS_FILE, parseSeeds } from "../src/seeds-file.ts";
import { replayCommand } from "../src/source.ts";
import { Tally } from "../src/tally.ts";
import { WorkerThread } from "../src/worker-thread.ts";

const thread = new WorkerThread({
  engine: LIBRARY_ENGINE,
  profile: {},
  limitMs: 120_000,
  jobsPerThread: 1000,
});
after(() => thread.close());

async function passes(seed: number, profile: Profile, tally = new Tally()): Promise<void> {
  // Threads pass a plan on without looking at it.
  const plan = engine.plan(seed, profile) as never;
  const twice = seed % 10 === 3;
  const result = await thread.run({ source: { plan }, twice, isWatched: twice });
  const replay = replayCommand("npm run sim -- --library", { kind: "seed", seed }, profile);
  assert.equal(result.failure, undefined, `${result.failure?.message}\nreplay: ${replay}`);
  tally.add(seed, result);
}

test("seeds of the library that failed in the past pass", async () => {
  const known = parseSeeds(readFileSync(LIBRARY_SEEDS_FILE, "utf8"));
  assert.ok(known.length > 0, "library-seeds.txt has no seeds");
  for (const { seed, profile } of known) await passes(seed, profile);
});

test("random seeds of the library pass, and the checks look at something", async () => {
  const from = Number(process.env["HOLDFAST_SEED"] ?? randomInt(2 ** 31));
  const count = Number(process.env["HOLDFAST_SEEDS"] ?? 30);
  const tally = new Tally();
  for (let seed = from; seed < from + count; seed++) await passes(seed, {}, tally);
  assert.ok(tally.checked.size >= 30, `Only ${tally.checked.size} checks ran from seed ${from}`);
});

test("a plan of the library survives JSON, and a profile with an unknown name is refused", () => {
  const plan = engine.plan(1, { recipe: "locks", faults: ["crash"], nodes: 5 });
  assert.deepEqual([plan.families, plan.faults, plan.members], [["locks"], ["crash"], 5]);
  assert.deepEqual(engine.fromJson(engine.toJson(plan)), plan);
  assert.throws(() => engine.plan(1, { recipe: "snapshot-storm" }), { code: "SIM_PLAN" });
});
