/** Each recipe makes valid plans whose faults take effect. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPlan, drawPlan, FAULT_KINDS, RECIPE_NAMES, runPlan } from "@holdfast/sim";
import { hostPump } from "@holdfast/virtual";
import { RECIPES } from "../src/plan/recipes.ts";

/** The kinds of faults that define each recipe. */
const DEFINING_FAULTS: Readonly<Record<string, readonly string[]>> = {
  "late-votes": ["crash", "disk-slow", "filter"],
  "snapshot-storm": ["partition", "crash-on", "filter", "break"],
  "snapshot-under-load": ["partition"],
  "segment-rotation": ["crash-on"],
  "damage-minority": ["disk-damage"],
  "older-copy": ["disk-rollback", "partition"],
};

test("each recipe has its defining faults listed here", () => {
  assert.deepEqual(Object.keys(DEFINING_FAULTS).sort(), [...RECIPE_NAMES].sort());
});

for (const recipe of RECIPE_NAMES) {
  test(`recipe ${recipe} makes valid plans for each cluster size that it supports`, () => {
    const kinds = new Set<string>();
    const least = RECIPES[recipe]?.nodesLeast ?? 1;
    for (let seed = 0; seed < 12; seed++) {
      const plan = drawPlan(seed, { recipe });
      checkPlan(plan);
      assert.equal(plan.recipe, recipe);
      assert.ok(plan.nodes >= least);
      for (const { kind } of plan.faults) kinds.add(kind);
      checkPlan(drawPlan(seed, { recipe, nodes: least }));
      checkPlan(drawPlan(seed, { recipe, nodes: 9 }));
    }
    for (const kind of DEFINING_FAULTS[recipe] ?? []) assert.ok(kinds.has(kind), kind);
  });
}

test("in a run, the defining faults of each recipe take effect", async () => {
  for (const recipe of ["snapshot-storm", "segment-rotation"]) {
    const plan = drawPlan(3, { recipe, nodes: 3, safetyMs: 8000 });
    const { figures } = await runPlan(plan, { pump: hostPump });
    const began = new Set<string>(Object.keys(figures.faults));
    assert.ok(
      (DEFINING_FAULTS[recipe] ?? []).some((kind) => began.has(kind)),
      `${recipe}: ${[...began]}`,
    );
    for (const kind of began) assert.ok(FAULT_KINDS.some((one) => one === kind));
  }
});

test("the kinds of faults that only stored plans have take effect", async () => {
  const ending = { power: true, keep: "none", downMs: 20 };
  const link = { shape: { kind: "isolate", who: 2 }, bytesPerSecond: 2000, forMs: 300 };
  const faults = [
    { id: 1, at: 100, kind: "crash-loop", who: 1, times: 3, upMs: 100, ...ending },
    { id: 2, at: 200, kind: "slow-link", ...link },
  ];
  const calm = drawPlan(3, { faults: "none", recipe: "none", nodes: 3, safetyMs: 1000 });
  const { failure, figures } = await runPlan(checkPlan({ ...calm, faults }), { pump: hostPump });
  assert.equal(failure, undefined);
  assert.deepEqual(figures.faults, { "crash-loop": 1, "slow-link": 1 });
  assert.ok(figures.starts >= 6, `${figures.starts} starts`);
});
