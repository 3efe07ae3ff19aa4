/**
 * Random schedules on the core alone: the properties of paper Fig. 3 always hold, and the
 * cluster recovers.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Run } from "./schedule.ts";

const SEEDS = Number(process.env["SEEDS"] ?? 150);
const BASE = Number(process.env["SEED"] ?? 1);

/** Runs a random schedule, and then lets the cluster recover. */
function play(seed: number): Run {
  try {
    const run = new Run(seed);
    for (let turn = 0; turn < 3000; turn++) run.turn();
    run.heal();
    return run;
  } catch (error) {
    const { message, stack } = error as Error;
    const replay = `seed ${seed} failed (SEED=${seed} SEEDS=1 replays it)`;
    throw new Error(`${replay}: ${message}\n${stack}`, { cause: error });
  }
}

function stepsOf({ cluster }: Run): number {
  return cluster.servers.reduce((sum, { steps }) => sum + steps, 0);
}

test(`Fig. 3: all five properties hold over ${SEEDS} random schedules from seed ${BASE}`, () => {
  let steps = 0;
  let committed = 0;
  for (let seed = BASE; seed < BASE + SEEDS; seed++) {
    const run = play(seed);
    steps += stepsOf(run);
    committed += run.cluster.invariants.committed.size;
  }
  assert.ok(steps > SEEDS * 1000, `only ${steps} steps`);
  assert.ok(committed > SEEDS * 20, `only ${committed} entries committed`);
});
