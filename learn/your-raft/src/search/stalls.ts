/**
 * Looks for stalls on the course's network. There even a correct Raft misses a time limit now and
 * then, so a stall counts only if the same scenario also stalls with several other seeds.
 */

import { Random } from "@holdfast/virtual";
import { NoVerdict } from "../no-verdict.ts";
import type { Subject } from "../subject.ts";
import { type Part, type Plan, SCENARIOS, type Scenario } from "../world/plan.ts";
import { play } from "../world/play.ts";
import type { Run } from "../world/run.ts";

/** A scenario costs as much as several other runs, so only one in this many seeds has one. */
const SEEDS_PER_SCENARIO = 6;
/** The scenarios take turns in this order. The costly ones have fewer turns. */
const TURNS: readonly Scenario[] = [
  "minority",
  "elections",
  "slow-replies",
  "backup",
  "slow-replies",
  "long-logs",
  "elections",
  "slow-replies",
];
/**
 * If a Raft stalls with one seed in 20, fewer than one in 1,000 of its stalls are confirmed.
 * If it stalls with every other seed, about nine in ten are.
 */
const STALLS_MIN = 7;
const SEEDS_MAX = 20;
/** The check gives up once fewer than one in this many seeds have stalled. */
const SEEDS_PER_STALL_MAX = 5;

/** The scenario that a search plays after the seed's other runs. Most seeds have none. */
export function drawScenario(seed: number, part: Part): Plan | undefined {
  if (seed % SEEDS_PER_SCENARIO !== 0) return undefined;
  const scenario = TURNS.at((seed / SEEDS_PER_SCENARIO - 1) % TURNS.length);
  if (scenario === undefined || part < SCENARIOS[scenario].part) return undefined;
  return scenarioPlan(scenario, seed, part);
}

/** The plan has no faults other than the scenario's. */
export function scenarioPlan(scenario: Scenario, seed: number, part: Part): Plan {
  return {
    seed,
    part,
    scenario,
    size: SCENARIOS[scenario].size,
    snapshotEvery: 0,
    hasEarlyTimeouts: false,
    lossPercent: 0,
    heldPercent: 0,
    jitterMs: 0,
    pauses: [],
    moves: [],
  };
}

/**
 * Plays a scenario. Its logs are long, so a sound program that prints or copies them can exceed
 * a limit. Such a run has no verdict, and doesn't end the search.
 */
export function attempt(subject: Subject, plan: Plan): Run {
  try {
    return play(subject, plan);
  } catch (error) {
    if (!(error instanceof NoVerdict)) throw error;
    return { plan, verdict: "none", failure: undefined, events: [], steps: 0, waiting: [] };
  }
}

/** If the run is a scenario that stalls, tries other seeds. The run passes if too few stall. */
export function confirmed(subject: Subject, run: Run): Run {
  if (run.failure?.demand === undefined) return run;
  const random = new Random(run.plan.seed).fork("confirm");
  const sample = { stalls: 1, seeds: 1 };
  while (sample.seeds < Math.min(SEEDS_MAX, 1 + sample.stalls * SEEDS_PER_STALL_MAX)) {
    const { failure } = attempt(subject, { ...run.plan, seed: random.word() });
    sample.seeds++;
    if (failure?.demand !== undefined) sample.stalls++;
    if (sample.stalls === STALLS_MIN) return { ...run, sample };
  }
  return { ...run, verdict: "passed", failure: undefined, sample };
}
