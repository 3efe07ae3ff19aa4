/** Whole runs in which an operator changes the members (thesis §4). */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "@holdfast/sim";
import { drawPlan, type Fault, runPlan } from "@holdfast/sim";
import type { TraceEvent } from "@holdfast/trace";
import { hostPump } from "@holdfast/virtual";

/** Five nodes with no faults except these. All of them heal. */
function quiet(seed: number, faults: readonly Fault[]): Plan {
  const load = { clients: 4, thinkMs: 50 };
  const plan = drawPlan(seed, { nodes: 5, faults: "none", recipe: "none", safetyMs: 8000, load });
  return { ...plan, faults, healing: { core: [1, 2, 3, 4, 5], others: {}, calmTimeouts: 0 } };
}

test("thesis §4.3 the members change as requested, and in the end the operator takes all in", async () => {
  for (let seed = 340; seed < 344; seed++) {
    const changes: string[] = [];
    const trace = (event: TraceEvent): void => {
      if (event.kind !== "members-changed" || event.goal.length > 0) return;
      changes.push(`voters ${event.voters}, learners ${event.learners}`);
    };
    const { failure, figures } = await runPlan(
      quiet(seed, [
        { id: 1, at: 2000, kind: "members", voters: [1, 2, 3], learners: [4] },
        { id: 2, at: 4000, kind: "members", voters: [1, 4, 5], learners: [] },
        { id: 3, at: 6000, kind: "members", voters: [4, 5], learners: [] },
      ]),
      { pump: hostPump, trace },
    );
    assert.equal(failure, undefined, `seed ${seed}: ${failure?.message}`);
    assert.deepEqual(figures.faults, { members: 3 });
    assert.deepEqual(
      changes,
      [
        "voters 1,2,3, learners 4",
        "voters 1,4,5, learners ",
        "voters 4,5, learners ",
        "voters 1,2,3,4,5, learners ",
      ],
      `seed ${seed}`,
    );
  }
});

test("I7 no command is lost or applied twice while members change, nodes crash and links fail", async () => {
  const kinds = ["members", "crash", "partition"] as const;
  const seen = { members: 0, crash: 0, partition: 0 };
  for (let seed = 350; seed < 356; seed++) {
    const plan = drawPlan(seed, { nodes: 5, faults: kinds, safetyMs: 8000 });
    const { failure, figures } = await runPlan(plan, { pump: hostPump });
    assert.equal(failure, undefined, `seed ${seed}: ${failure?.message}`);
    for (const kind of kinds) seen[kind] += figures.faults[kind] ?? 0;
  }
  for (const kind of kinds) assert.ok(seen[kind] >= 5, `${kind}: ${seen[kind]}`);
});
