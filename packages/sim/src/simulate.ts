/** Runs a user's state machine on simulated clusters, with the production replica and faults. */

import type { RunFigures } from "./outcome.ts";
import { describePlan } from "./plan/describe.ts";
import type { Plan as WholePlan } from "./plan/plan.ts";
import { shrink } from "./shrink/shrink.ts";
import { SimulationFailedError } from "./simulate-errors.ts";
import {
  type AnyOptions,
  readOptions,
  type Setup,
  type SimulateOptions,
} from "./simulate-options.ts";
import { reportUntested } from "./user/untested.ts";
import { runUpgrades } from "./user/upgrade-run.ts";
import type { DeclaredMachine, UserMachine } from "./user/user-machine.ts";
import type { Plan } from "./user/user-plan.ts";
import { runUserCode, type UserRun } from "./user/user-run.ts";

/** What a successful run did. */
export interface SimulationReport {
  readonly plan: Plan;
  /** Hash of all events. Equal options and code give equal hashes. */
  readonly hash: string;
  readonly figures: RunFigures;
  /** Commands in the log, snapshots taken, and snapshots restored. */
  readonly commands: number;
  readonly snapshots: number;
  readonly restores: number;
  /**
   * The commands that never succeeded, and so weren't tested. One of an earlier version is named
   * like `add (version 1)`. `simulate` also prints them, with the reasons.
   */
  readonly neverSucceeded: readonly string[];
}

/** Entries between comparisons of states. If they differ, the run is repeated with 1. */
const STATES_EVERY = 16;

/**
 * Resolves if the machine is correct: all replicas return the same results and reach the same
 * states, snapshots restore the state, clients get true answers, and a healed majority makes
 * progress. It also fires the timers that are pending at the end, and runs each `upgrade` on a
 * state that the version before has filled. Rejects with `SimulationFailedError` if it finds a
 * mistake, and with `SimulateOptionError` for a wrong option.
 *
 * @example
 *   await simulate({
 *     machine: counter,
 *     workload: (random) => ({ add: random.below(10) }),
 *     seed: 1,
 *   });
 */
export async function simulate<M extends UserMachine | DeclaredMachine>(
  options: SimulateOptions<M>,
): Promise<SimulationReport> {
  const setup = readOptions(options as unknown as AnyOptions);
  const { plan, seed, code } = setup;
  let every = STATES_EVERY;
  let tried = await runUserCode(code, plan, every);
  if (tried.failure?.check === "machine: states differ") {
    // Repeat the run and compare after each command, to name the one that caused it.
    every = 1;
    const closer = await runUserCode(code, plan, every);
    if (closer.failure !== undefined) tried = closer;
  }
  if (tried.failure !== undefined) throw await failed(setup, tried, every);
  const { outcome, record, commands } = tried;
  const { failure, thrown, missing } = await runUpgrades(code, plan.seed, record.successes);
  if (failure !== undefined) {
    const text = `Simulation failed: ${failure.check} (seed ${seed})\n\n${failure.message}`;
    throw new SimulationFailedError(text, failure, plan, thrown);
  }
  return {
    plan,
    hash: outcome.hash,
    figures: outcome.figures,
    commands,
    snapshots: record.snapshots,
    restores: record.restores,
    neverSucceeded: reportUntested(code, record.successes, missing),
  };
}

async function failed(
  { plan, seed, code, shrinkRuns }: Setup,
  first: UserRun,
  every: number,
): Promise<SimulationFailedError> {
  const { failure } = first;
  if (failure === undefined) throw new RangeError("A run that passed can't be made smaller");
  // Find the run of the shrunk plan again, for what the user's code threw in it.
  const kept = new Map<WholePlan, UserRun>([[plan, first]]);
  const shrunk = await shrink({
    plan,
    failure,
    runsMax: shrinkRuns,
    run: async (candidate) => {
      const tried = await runUserCode(code, candidate, every);
      if (tried.failure?.check === failure.check) kept.set(candidate, tried);
      return tried.failure;
    },
  });
  const { record } = kept.get(shrunk.plan) ?? first;
  const text = [
    `Simulation failed: ${shrunk.failure.check} (seed ${seed})`,
    "",
    shrunk.failure.message,
    "",
    smallest(plan, shrunk.plan, shrunk.runs),
    ...describePlan(shrunk.plan).map((line) => `  ${line}`),
    "",
    `Repeat it with the same options and seed ${JSON.stringify(seed)}, or the schedule above with ` +
      "plan: error.plan instead",
  ].join("\n");
  return new SimulationFailedError(text, shrunk.failure, shrunk.plan, record.thrown);
}

function smallest(before: WholePlan, after: WholePlan, runs: number): string {
  if (runs === 0) return "The schedule:";
  const faults = `${before.faults.length} faults became ${after.faults.length}`;
  return `The smallest schedule that fails like this (${faults}, in ${runs} runs):`;
}
