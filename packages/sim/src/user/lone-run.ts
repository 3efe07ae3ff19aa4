/**
 * Gives entries to one machine, without a cluster. This reaches what ten simulated seconds don't: a
 * timer of a month, or an upgrade. The entries go into the record of the run, so `examine` compares
 * their outcomes with those of other machines afterwards.
 */

import type { Moment } from "@holdfast/replica";
import { type Pump, Scheduler } from "@holdfast/virtual";
import { CheckFailed, thrownText } from "../check-failed.ts";
import type { Failure } from "../outcome.ts";
import { ObservedMachine } from "./observed-machine.ts";
import type { Asked, RunRecord } from "./record.ts";
import type { HeldMachine } from "./user-machine.ts";

/** Applies a command and returns its result, or lets expire what is due. */
type Give = (command: Uint8Array | undefined, at: Moment) => unknown;

/** The log time between two calls. */
const CALL_MS = 50;
/** Timers may set timers forever. No round begins after this many steps, except the first few. */
const STEPS_MAX = 1000;
const ROUNDS_MIN = 3;
/** A delay that doubles each time would soon exceed every date, so later timers don't fire. */
const TIME_MS_MAX = 100 * 366 * 24 * 3_600_000;

/** The log of a single machine. */
export class LoneLog {
  readonly held: HeldMachine;
  /** The place and the log time of the last entry. */
  last: Moment;
  readonly #give: Give;

  constructor(held: HeldMachine, last: Moment, give: Give) {
    this.held = held;
    this.last = last;
    this.#give = give;
  }

  /** Returns the machine's answer. Timers that are due fire first, in an entry of their own. */
  async call(command: Uint8Array): Promise<unknown> {
    const time = this.last.time + CALL_MS;
    if (this.held.deadline <= time) await this.#append(undefined, time);
    return this.#append(command, time);
  }

  /** Moves on to each timer that is pending now, so a repeating timer can't hold up a later one. */
  async fireRound(): Promise<number> {
    const times = this.held.dueTimes().filter((time) => time <= TIME_MS_MAX);
    for (const time of times) {
      if (this.held.deadline <= time) await this.#append(undefined, Math.ceil(time));
    }
    return times.length;
  }

  /** Fires the pending timers, and then those that these have set, up to a limit. */
  async fireTimers(): Promise<void> {
    for (let round = 0, steps = 0; round < ROUNDS_MIN || steps < STEPS_MAX; round++) {
      const count = await this.fireRound();
      if (count === 0) return;
      steps += count;
    }
  }

  async #append(command: Uint8Array | undefined, time: number): Promise<unknown> {
    const { index, term } = this.last;
    this.last = { index: index + 1, term, time: Math.max(time, this.last.time) };
    return await this.#give(command, this.last);
  }
}

/** The checks on a single machine. They are those of a node, after every entry. */
export class LoneRun {
  readonly #record: RunRecord;
  readonly #scheduler = new Scheduler({ eventsMax: Number.POSITIVE_INFINITY });
  #failed: CheckFailed | undefined;
  #stop = (): void => {};

  constructor(record: RunRecord) {
    this.#record = record;
  }

  /** Runs `work` until it ends or a check fails, and returns the first failure. */
  async run(pump: Pump, work: () => Promise<void>): Promise<Failure | undefined> {
    const stopped = new Promise<void>((resolve) => {
      this.#stop = resolve;
    });
    try {
      await this.#scheduler.run(() => Promise.race([work(), stopped]), pump);
    } catch (error) {
      this.#record.thrown ??= error instanceof CheckFailed ? error.cause : error;
      const check = "machine: throws on the same log";
      this.#fail(error instanceof CheckFailed ? error : new CheckFailed(check, thrownText(error)));
    }
    if (this.#failed === undefined) return undefined;
    const { check, message, stack = "" } = this.#failed;
    return { check, message, stack, at: this.#record.commands.at(-1)?.time ?? 0, node: 0 };
  }

  /** The log of a machine that has applied the entry `last`. Its calls reject after a failure. */
  observe(held: HeldMachine, last: Moment, invariant?: (held: HeldMachine) => void): LoneLog {
    const run = { scheduler: this.#scheduler, fail: (error: CheckFailed) => this.#fail(error) };
    const record = this.#record;
    const machine = new ObservedMachine({ node: 0, run, held, record, every: 1, invariant });
    return new LoneLog(held, last, async (command, at) => {
      const result = await (command ? machine.apply(command, at) : machine.expire(at));
      if (this.#failed !== undefined) throw this.#failed;
      return result;
    });
  }

  /** Makes the next call of a workload. */
  async call(log: LoneLog, ask: () => Asked): Promise<void> {
    const asked = blaming("workload: threw", ask);
    this.#record.ask(asked);
    const answer = await log.call(asked.bytes);
    this.#record.earlier.note(log.held.declared, asked.command, answer);
  }

  #fail(error: CheckFailed): void {
    this.#failed ??= error;
    this.#stop();
  }
}

/** Turns what `run` throws into a failure of this check. */
export function blaming<T>(check: string, run: () => T): T {
  try {
    return run();
  } catch (cause) {
    throw Object.assign(new CheckFailed(check, thrownText(cause)), { cause });
  }
}
