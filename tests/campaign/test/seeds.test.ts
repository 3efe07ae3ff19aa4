/** Simulated clusters: the plans that failed in the past, and some seeds of bare replicas. */

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { test } from "node:test";
import { engine } from "../src/sim-engine.ts";
import { WORLDS } from "../src/worlds.ts";
import type { AnyPlan } from "./any-engine.ts";
import { runOnThread } from "./shared-thread.ts";

test("plans that failed in the past pass", async (t) => {
  let plans = 0;
  for (const { flag = "sim", engine: url, regressions } of WORLDS) {
    const { fromJson } = (await import(url)).engine;
    const names = existsSync(regressions) ? readdirSync(regressions) : [];
    for (const name of names.filter((one) => one.endsWith(".plan.json"))) {
      plans++;
      await t.test(name, async () => {
        const path = join(regressions, name);
        const plan = fromJson(readFileSync(path, "utf8"));
        const twice = flag !== "sim" && plan.seed.endsWith("3");
        const how = { twice, isWatched: twice || flag === "sim" };
        const { failure, outcome } = await runOnThread(flag as AnyPlan["workload"], plan, how);
        const command = flag === "sim" ? "npm run sim --" : `npm run sim -- --${flag}`;
        const replay = `replay: ${command} --plan ${relative(".", path)}`;
        assert.equal(failure, undefined, `${failure?.message}\n${replay}\n${failure?.stack}`);
        if (flag === "store") assert.ok(outcome?.figures.operations.ok, `No answers\n${replay}`);
      });
    }
  }
  assert.ok(plans >= 26, `only ${plans} plans`);
});

test("seeds of bare replicas pass", async (t) => {
  for (let seed = 1; seed <= 20; seed++) {
    await t.test(`npm run sim -- --seed ${seed}`, async () => {
      const how = { twice: seed === 10, isWatched: seed % 10 === 1 };
      const { failure, outcome } = await runOnThread("sim", engine.plan(seed, {}), how);
      assert.equal(failure, undefined, `${failure?.message}\n${failure?.stack}`);
      assert.ok((outcome?.figures.events ?? 0) > 100, "the run did nothing");
    });
  }
});
