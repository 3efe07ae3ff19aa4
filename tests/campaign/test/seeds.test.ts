/** Simulated clusters: seeds and plans that failed in the past, and new random seeds. */

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import type { Plan } from "@holdfast/sim";
import type { RunResult } from "../src/job.ts";
import { parseSeeds, SEEDS_FILE } from "../src/seeds-file.ts";
import { engine } from "../src/sim-engine.ts";
import { replayCommand } from "../src/source.ts";
import { runOnThread } from "./shared-thread.ts";

const REGRESSIONS = new URL("../../regressions/", import.meta.url);

async function passes(
  plan: Plan,
  replay: string,
  how = { twice: false, isWatched: true },
): Promise<RunResult> {
  const result = await runOnThread("sim", plan, how);
  if (result.failure === undefined) return result;
  const { check, message, at, node, stack } = result.failure;
  return assert.fail(`${check} at ${at} ms, node ${node}: ${message}\nreplay: ${replay}\n${stack}`);
}

test("seeds that failed in the past pass", async (t) => {
  const known = parseSeeds(readFileSync(SEEDS_FILE, "utf8"));
  assert.ok(known.length >= 3, "seeds.txt has too few seeds");
  for (const { seed, profile } of known) {
    const replay = replayCommand("npm run sim --", { kind: "seed", seed }, profile);
    await t.test(replay, async () => {
      await passes(engine.plan(seed, profile), replay);
    });
  }
});

test("plans that failed in the past pass", async (t) => {
  const names = readdirSync(REGRESSIONS).filter((name) => name.endsWith(".plan.json"));
  assert.ok(names.length > 0, "regressions has no plans");
  for (const name of names) {
    await t.test(name, async () => {
      const plan = engine.fromJson(readFileSync(new URL(name, REGRESSIONS), "utf8"));
      const replay = `npm run sim -- --plan tests/campaign/regressions/${name}`;
      await passes(plan, replay);
    });
  }
});

test("random seeds pass", async (t) => {
  const from = Number(process.env["HOLDFAST_SEED"] ?? randomInt(2 ** 31));
  const count = Number(process.env["HOLDFAST_SEEDS"] ?? 20);
  t.diagnostic(
    `first seed ${from}; to replay: HOLDFAST_SEED=${from} npm test -- campaign/test/seeds`,
  );
  for (let seed = from; seed < from + count; seed++) {
    const replay = replayCommand("npm run sim --", { kind: "seed", seed }, {});
    const nth = seed - from;
    const how = { twice: nth % 20 === 9, isWatched: nth % 10 === 0 };
    await t.test(`seed ${seed}`, async () => {
      const { outcome } = await passes(engine.plan(seed, {}), replay, how);
      assert.ok((outcome?.figures.events ?? 0) > 100, `seed ${seed} did nothing; ${replay}`);
    });
  }
});
