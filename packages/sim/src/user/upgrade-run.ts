/**
 * Tests each `upgrade` of a machine on a state that the version before it has filled.
 *
 * The oldest version runs calls and timers on a single machine. Its mistakes don't fail the run, as
 * the next version may be their fix. Several machines then restore its snapshot and run `upgrade`,
 * and must agree. After the last upgrade, the newest version runs calls and timers on that state.
 */

import { type AnyMachine, callIn, SWITCH_VERSION, simulated } from "@holdfast/library";
import type { Moment } from "@holdfast/replica";
import { Random } from "@holdfast/virtual";
import type { Failure } from "../outcome.ts";
import { Results, Successes } from "./calls.ts";
import { examine } from "./examine.ts";
import { blaming, LoneLog, LoneRun } from "./lone-run.ts";
import { RunRecord } from "./record.ts";
import { HeldMachine, rechunked } from "./user-machine.ts";
import type { UserCode, UserWorkload } from "./user-run.ts";

export interface UpgradeRun {
  readonly failure: Failure | undefined;
  /** What the user's code has thrown. */
  readonly thrown: unknown;
  /** The commands of old versions that never succeeded, each with the reason. */
  readonly missing: readonly { name: string; version: number; why: string }[];
}

/** An old version gets this many calls before its timers fire, and as many after that. */
const OLD_CALLS = 50;
const NEW_CALLS = 100;

/** `successes` are those of the newest version, which this run adds to. */
export async function runUpgrades(
  code: UserCode,
  seed: string,
  successes: Successes,
): Promise<UpgradeRun> {
  const upgrades = new Upgrades(code, seed, successes);
  const { missing } = upgrades;
  for (const next of code.versions.slice(1)) {
    const { failure, thrown } = await upgrades.test(next);
    if (failure !== undefined) return { failure, thrown, missing };
  }
  return { failure: undefined, thrown: undefined, missing };
}

export function numberOf({ version = 1 }: AnyMachine): number {
  return version;
}

class Upgrades {
  readonly missing: UpgradeRun["missing"][number][] = [];
  readonly #code: UserCode;
  readonly #random: Random;
  readonly #successes: Successes;
  readonly #earlier = new Results();
  #nth = 0;
  /** The machine that the last upgrade has left. Undefined before the first one. */
  #upgraded: LoneLog | undefined;

  constructor(code: UserCode, seed: string, successes: Successes) {
    this.#code = code;
    this.#random = new Random(seed).fork("upgrades");
    this.#successes = successes;
  }

  /** Fills the state of the version before `next`, and tests the upgrade to `next`. */
  async test(next: AnyMachine): Promise<Omit<UpgradeRun, "missing">> {
    const code = this.#code;
    const old = code.versions[code.versions.indexOf(next) - 1] as AnyMachine;
    const isNewest = next === code.versions.at(-1);
    const record = new RunRecord(this.#earlier, isNewest ? this.#successes : new Successes());
    const lone = new LoneRun(record);
    // The user's `state` and `invariant` are written for the newest version.
    let make = async (): Promise<HeldMachine> => (isNewest ? code.make() : heldOf(next));
    const failed = await lone.run(code.pump, async () => {
      const filled = await this.#fill(old);
      make = restoring(make, await filled.held.snapshotBytes(), filled.last);
      const log = lone.observe(await make(), filled.last, isNewest ? code.invariant : undefined);
      record.ask({ command: `upgrade to version ${numberOf(next)}`, bytes: SWITCH_VERSION });
      await log.call(SWITCH_VERSION);
      this.#upgraded = log;
      if (!isNewest) return;
      for (let count = 0; count < NEW_CALLS; count++) {
        await lone.call(log, () => code.ask(this.#random, this.#nth++, this.#earlier));
      }
      await log.fireTimers();
    });
    const failure = await examine({ make, record, failure: failed, endedAt: 0, every: 1 });
    return { failure: failure && explained(failure, old, next), thrown: record.thrown };
  }

  /** Leaves a state on which some timers have fired, and others are pending. */
  async #fill(version: AnyMachine): Promise<LoneLog> {
    const { held = heldOf(version), last = { index: 0, term: 1, time: 0 } } = this.#upgraded ?? {};
    const successes = new Successes();
    held.probe?.listen((name, problem) => successes.note(name, problem));
    const log = new LoneLog(held, last, (command, at) => {
      try {
        return held.give(command, at);
      } catch {
        // The listener has noted it. A cluster also goes on after a command that throws.
        return undefined;
      }
    });
    for (let count = 0; count < 2 * OLD_CALLS; count++) {
      if (count === OLD_CALLS) await log.fireRound();
      await this.#callOld(log, version, successes);
    }
    for (const [name, why] of successes.missingIn(version)) {
      this.missing.push({ name, version: numberOf(version), why });
    }
    return log;
  }

  async #callOld(log: LoneLog, running: AnyMachine, successes: Successes): Promise<void> {
    const { workload, caller } = this.#workloadFor(running);
    const earlier = this.#earlier.of(caller);
    const command = blaming("workload: threw", () => workload(this.#random, this.#nth++, earlier));
    const [name] = callIn(command);
    if (Object.hasOwn(caller.commands, name) && !Object.hasOwn(running.commands, name)) return;
    if (isReplacedBehindValidator(name, running, caller)) {
      successes.note(name, `may take another input than in version ${numberOf(caller)}`);
      return;
    }
    const { bytes, problem } = blaming("workload: threw", () => log.held.encode(command));
    if (problem !== undefined) successes.note(name, problem);
    this.#earlier.note(running, command, await log.call(bytes));
  }

  /** The workload of this version, or else of the next one that has a workload. */
  #workloadFor(running: AnyMachine): { workload: UserWorkload; caller: AnyMachine } {
    const { versions, workloads } = this.#code;
    const later = versions.slice(versions.indexOf(running));
    // The newest version always has a workload.
    const caller = later.find((one) => workloads.has(numberOf(one))) as AnyMachine;
    return { workload: workloads.get(numberOf(caller)) as UserWorkload, caller };
  }
}

function heldOf(version: AnyMachine): HeldMachine {
  return new HeldMachine(simulated(version), undefined);
}

/** Makes machines that begin with this snapshot. */
function restoring(
  make: () => Promise<HeldMachine>,
  snapshot: Uint8Array,
  at: Moment,
): () => Promise<HeldMachine> {
  return async () => {
    const held = await make();
    await held.machine.restore(rechunked([snapshot.slice()]), at);
    return held;
  };
}

/** Whether a rollout would make this call wait for the upgrade, and not run the old command. */
function isReplacedBehindValidator(name: string, running: AnyMachine, caller: AnyMachine): boolean {
  const hasValidator = ({ inputs = {} }: AnyMachine): boolean => Object.hasOwn(inputs, name);
  const isReplaced = Reflect.get(running.commands, name) !== Reflect.get(caller.commands, name);
  return isReplaced && hasValidator(caller) && !hasValidator(running);
}

function explained(failure: Failure, old: AnyMachine, next: AnyMachine): Failure {
  const [from, to] = [numberOf(old), numberOf(next)];
  const lines = [
    failure.message,
    "",
    `This was in the test of the upgrade to version ${to}, on a state that version ${from} had filled.`,
    `If version ${from} takes other inputs than it got, give it a workload in oldWorkloads`,
  ];
  return { ...failure, message: lines.join("\n") };
}
