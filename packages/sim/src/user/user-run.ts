/** Runs a user's machine on a simulated cluster once, and then on to its pending timers. */

import type { AnyMachine } from "@holdfast/library";
import { type Pump, Random } from "@holdfast/virtual";
import type { Application } from "../application.ts";
import type { Operation } from "../clients/clients.ts";
import type { Failure, Outcome } from "../outcome.ts";
import type { Plan } from "../plan/plan.ts";
import { runApplication } from "../run.ts";
import type { AnyEarlierCalls, Results } from "./calls.ts";
import { canonical } from "./canonical.ts";
import { examine } from "./examine.ts";
import { blaming, LoneRun } from "./lone-run.ts";
import { ObservedMachine } from "./observed-machine.ts";
import { type Asked, RunRecord } from "./record.ts";
import type { HeldMachine } from "./user-machine.ts";

export type UserWorkload = (random: Random, nth: number, earlier: AnyEarlierCalls) => unknown;

/** The user's functions, ready for any number of runs. */
export interface UserCode {
  readonly make: () => HeldMachine;
  /** What `machine()` has returned. Undefined for a machine over bytes. */
  readonly declared: AnyMachine | undefined;
  /** The versions whose upgrades are tested, oldest first. Empty if `machine` is a function. */
  readonly versions: readonly AnyMachine[];
  /** By the number of their version. */
  readonly workloads: ReadonlyMap<number, UserWorkload>;
  /** The next command. `nth` counts from 0 over all clients. May throw. */
  readonly ask: (random: Random, nth: number, earlier: Results) => Asked;
  readonly invariant: ((held: HeldMachine) => void) | undefined;
  readonly pump: Pump;
}

export interface UserRun {
  readonly failure: Failure | undefined;
  readonly outcome: Outcome;
  readonly record: RunRecord;
  /** The number of entries that the cluster has given to its machines. */
  readonly commands: number;
}

/** The calls after the cluster's run, for commands that haven't succeeded in it. */
const LATE_CALLS_MAX = 200;

/** States are compared at indexes that are multiples of `every`. */
export async function runUserCode(code: UserCode, plan: Plan, every: number): Promise<UserRun> {
  const record = new RunRecord();
  const machines: ObservedMachine[] = [];
  const application: Application = {
    machine(node, run) {
      const { make, invariant } = code;
      const machine = new ObservedMachine({ node, run, held: make(), record, every, invariant });
      machines.push(machine);
      return machine;
    },
    workload: () => ({
      next: (random) => asking(code, random, record),
      check() {
        for (const machine of machines) machine.checkCommands();
      },
    }),
  };
  const outcome = await runApplication(plan, application, { pump: code.pump });
  const commands = record.commands.filter((one) => one !== undefined).length;
  const hasMore =
    code.declared !== undefined || machines.some((one) => one.deadline < Number.POSITIVE_INFINITY);
  const failed = outcome.failure ?? (hasMore ? await goOn(code, plan, record) : undefined);
  const endedAt = outcome.figures.simulatedMs;
  const failure = await examine({ make: code.make, record, failure: failed, endedAt, every });
  return { failure, outcome, record, commands };
}

function asking(code: UserCode, random: Random, record: RunRecord): Operation {
  const asked = code.ask(random, record.asked.length, record.earlier);
  record.ask(asked);
  return {
    command: asked.bytes,
    ended(answer) {
      if (answer.kind !== "ok") return;
      record.answers.set(answer.index, canonical(answer.result));
      record.earlier.note(code.declared, asked.command, answer.result);
    },
    describe: () => canonical(asked.command),
  };
}

/**
 * Continues the log on a single machine, and fires the timers that are pending. Some seeds get only
 * a few calls through, so the workload first goes on while a command has neither succeeded nor a
 * pending timer.
 */
function goOn(code: UserCode, plan: Plan, record: RunRecord): Promise<Failure | undefined> {
  const lone = new LoneRun(record);
  const random = new Random(plan.seed).fork("late calls");
  return lone.run(code.pump, async () => {
    const held = code.make();
    const entries = record.commands.filter((one) => one !== undefined);
    for (const entry of entries) await held.give(entry.command, entry);
    const log = lone.observe(
      held,
      entries.at(-1) ?? { index: 0, term: 1, time: 0 },
      code.invariant,
    );
    const pending = held.probe?.pendingCommands();
    for (let count = 0; count < LATE_CALLS_MAX; count++) {
      const missing = [...record.successes.missingIn(code.declared).keys()];
      if (missing.every((name) => pending?.has(name))) break;
      await lone.call(log, () => code.ask(random, record.asked.length, record.earlier));
    }
    blaming("machine: a query changes the state", () => held.probe?.checkQueries());
    await log.fireTimers();
  });
}
