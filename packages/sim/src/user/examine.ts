/**
 * Examines a run of a user's machine afterwards. It applies the log again on fresh machines, with
 * and without snapshots, and explains why two machines differed.
 */

import type { Index } from "@holdfast/raft";
import type { Moment } from "@holdfast/replica";
import { isError } from "@holdfast/replica";
import { thrownText } from "../check-failed.ts";
import type { Failure } from "../outcome.ts";
import { canonical } from "./canonical.ts";
import { commandLine, compared } from "./findings.ts";
import type { Applied, Difference, Observed, RunRecord } from "./record.ts";
import { type HeldMachine, rechunked } from "./user-machine.ts";

/** A finished run. */
export interface FinishedRun {
  /** Creates a machine in its initial state. */
  readonly make: () => HeldMachine | Promise<HeldMachine>;
  readonly record: RunRecord;
  readonly failure: Failure | undefined;
  /** The virtual time at which the run has ended, in ms. */
  readonly endedAt: number;
  /** States were compared at indexes that are multiples of this. */
  readonly every: number;
}

/** The failure of the run, explained if possible, or one that only the replay has found. */
export async function examine(run: FinishedRun): Promise<Failure | undefined> {
  const { record, failure } = run;
  const found = await findingOf(run);
  if (found === undefined) {
    return failure === undefined ? undefined : withCommand(run, failure);
  }
  const { at, node } = failure ?? { at: run.endedAt, node: 0 };
  const stack = isError(record.thrown) ? (record.thrown.stack ?? "") : "";
  return { ...found, at, node, stack };
}

type Finding = Pick<Failure, "check" | "message">;

/** Adds the command that failed, and the stack of the user's error. */
function withCommand(run: FinishedRun, failure: Failure): Failure {
  const { thrown, blamed } = run.record;
  const { check } = failure;
  const stack = (isError(thrown) ? thrown.stack : undefined) ?? failure.stack;
  const text = failure.message.replace(`${check}: `, "");
  const message = blamed === undefined ? text : `${text}\n${commandLine(run.record, blamed)}`;
  return { ...failure, message, stack };
}

async function findingOf(run: FinishedRun): Promise<Finding | undefined> {
  const { failure } = run;
  const { difference } = run.record;
  if (difference !== undefined) return explain(run, difference);
  if (failure !== undefined) return undefined;
  return (await new Replay(run).whole()) ?? changedResult(run);
}

/** Finds out which of two replicas is wrong, and why, by applying the log again. */
async function explain(run: FinishedRun, difference: Difference): Promise<Finding> {
  const { one, other } = difference;
  for (const [right, wrong] of [
    [one, other],
    [other, one],
  ] as const) {
    if (wrong.from === 0) continue;
    const plain = await new Replay(run).textAt(difference, 0);
    if (plain !== right.value) continue;
    const restored = await new Replay(run).textAt(difference, wrong.from);
    if (restored === wrong.value) return badSnapshot(run, difference, wrong, LOSES);
    // Without other commands in between, the same snapshot is right.
    const isChanged = run.record.hasResumed && restored === right.value;
    if (isChanged) return badSnapshot(run, difference, wrong, CHANGES);
  }
  const fresh = await new Replay(run).textAt(difference, 0);
  return badApply(run, difference, fresh);
}

function badApply(
  run: FinishedRun,
  { kind, index, one, other }: Difference,
  fresh?: string,
): Finding {
  const by = other.by === FRESH ? "another fresh one" : FRESH;
  const replay = fresh === undefined ? [] : [{ by, value: fresh, from: 0 }];
  const head =
    kind === "results"
      ? "The same command gave different results on two machines with the same log"
      : "The same commands led to different states on two machines";
  const lines = [
    head,
    ...(kind === "states" && run.every > 1
      ? [`  after one of the last ${run.every} commands. The last one is:`]
      : []),
    commandLine(run.record, index),
    ...compared(kind === "results" ? "gave" : "has", [one, other, ...replay]),
    "apply depends on something other than the state and the command. Look for clocks, random",
    "numbers, iteration order, environment variables, and variables outside the machine",
  ];
  return { check: `machine: ${kind} differ`, message: lines.join("\n") };
}

const LOSES = {
  check: "machine: a snapshot loses something",
  hint: "snapshot leaves something out, or restore doesn't bring everything back, including its order",
};
const CHANGES = {
  check: "machine: a snapshot changes while it is read",
  hint: "snapshot calls resume although later commands still change what it returns",
};

function badSnapshot(
  run: FinishedRun,
  { kind, index, one, other }: Difference,
  wrong: Observed,
  { check, hint }: typeof LOSES,
): Finding {
  const right = wrong === one ? other : one;
  const where = kind === "results" ? commandLine(run.record, index) : `  after index ${index}:`;
  const lines = [
    `A machine that was restored from the snapshot at index ${wrong.from} differs from the others`,
    where,
    ...compared(kind === "results" ? "gave" : "has", [right, wrong]),
    hint,
  ];
  return { check, message: lines.join("\n") };
}

/** Clients get what apply returned, so it must not change afterwards. */
function changedResult(run: FinishedRun): Finding | undefined {
  const { results, answers } = run.record;
  for (const [index, value] of answers) {
    const given = results.at(index);
    if (given === undefined || given.value === value) continue;
    const client = { by: "the client", value, from: 0 };
    const lines = [
      "A result changed after apply had returned it",
      commandLine(run.record, index),
      ...compared("got", [{ ...given, by: "the replica" }, client]),
      "apply returns a part of the state that later commands change. Return a copy",
    ];
    return { check: "machine: a result changes later", message: lines.join("\n") };
  }
  return undefined;
}

/** Name of a machine that applies the log after the run. */
const FRESH = "a fresh machine";

/** Number of indexes at which the replay restores a snapshot, besides those in the run. */
const SNAPSHOTS = 4;

/** Number of commands that are applied while a snapshot is read. */
const MEANWHILE = 8;

/** A machine, and the index of the snapshot that it was restored from; 0 for none. */
interface ReplayMachine {
  readonly held: HeldMachine;
  readonly from: Index;
}

/** Applies the log of a run again, on fresh machines. */
class Replay {
  readonly #run: FinishedRun;
  readonly #commands: readonly Applied[];

  constructor(run: FinishedRun) {
    this.#run = run;
    this.#commands = run.record.commands.filter((applied) => applied !== undefined);
  }

  /** The first difference from the run, or between machines with and without a snapshot. */
  async whole(): Promise<Finding | undefined> {
    const plain: ReplayMachine = { held: await this.#run.make(), from: 0 };
    const machines = [plain];
    const points = this.#points();
    for (const applied of this.#commands) {
      for (const machine of machines) {
        const found = await this.#step(machine, applied);
        if (found !== undefined) return found;
      }
      if (!points.has(applied.index)) continue;
      const restored = await this.#throughSnapshot(plain, applied);
      if ("check" in restored) return restored;
      const changed = await this.#duringCommands(restored, applied);
      if (changed !== undefined) return changed;
      machines.push(restored);
    }
    return undefined;
  }

  /** Reads a snapshot while a copy of the machine applies the next commands, if it allows that. */
  async #duringCommands({ held }: ReplayMachine, applied: Applied): Promise<Finding | undefined> {
    if (!this.#run.record.hasResumed) return undefined;
    const { index } = applied;
    const value = await held.view();
    const copy = await this.#restored(held, applied);
    const next = this.#commands.indexOf(applied) + 1;
    const bytes = await copy.snapshotDuring(async () => {
      for (const one of this.#commands.slice(next, next + MEANWHILE)) {
        await copy.give(one.command, one);
      }
    });
    const fresh = await this.#run.make();
    await fresh.machine.restore(rechunked([bytes]), applied);
    const one = { by: "the machine before", value, from: 0 };
    const other = { by: "the restored one", value: await fresh.view(), from: index };
    if (other.value === value) return undefined;
    return badSnapshot(this.#run, { kind: "states", index, one, other }, other, CHANGES);
  }

  /** The value that differed, on a machine that restores the snapshot at `from`; 0 for none. */
  async textAt({ kind, index }: Difference, from: Index): Promise<string | undefined> {
    let held = await this.#run.make();
    try {
      for (const applied of this.#commands) {
        if (applied.index > index) break;
        const value = canonical(await held.give(applied.command, applied));
        if (applied.index === index && kind === "results") return value;
        if (applied.index === from) held = await this.#restored(held, applied);
      }
      return kind === "states" ? await held.view() : undefined;
    } catch {
      // It throws where the replicas didn't, which counts as a difference.
      return undefined;
    }
  }

  async #step({ held, from }: ReplayMachine, applied: Applied): Promise<Finding | undefined> {
    const { index, command } = applied;
    const by = from === 0 ? FRESH : "a restored machine";
    const { results, states } = this.#run.record;
    let value: string;
    try {
      value = canonical(await held.give(command, applied));
    } catch (error) {
      return this.#threw(from === 0 ? "apply" : `apply after restore at ${from}`, index, error);
    }
    const found = await this.#compare("results", index, results.at(index), { by, value, from });
    if (found !== undefined || from !== 0 || states.at(index) === undefined) return found;
    const state = { by, value: await held.view(), from };
    return this.#compare("states", index, states.at(index), state);
  }

  async #throughSnapshot(
    { held }: ReplayMachine,
    { index, term, time }: Applied,
  ): Promise<ReplayMachine | Finding> {
    try {
      const before = await held.view();
      const restored = await this.#restored(held, { index, term, time });
      const one = { by: "the machine before", value: before, from: 0 };
      const other = { by: "the restored one", value: await restored.view(), from: index };
      return (await this.#compare("states", index, one, other)) ?? { held: restored, from: index };
    } catch (error) {
      return this.#threw("snapshot or restore", index, error);
    }
  }

  async #restored(held: HeldMachine, { index, term, time }: Moment): Promise<HeldMachine> {
    const bytes = await held.snapshotBytes();
    const fresh = await this.#run.make();
    await fresh.machine.restore(rechunked([bytes]), { index, term, time });
    return fresh;
  }

  async #compare(
    kind: Difference["kind"],
    index: Index,
    one: Observed | undefined,
    other: Observed,
  ): Promise<Finding | undefined> {
    if (one === undefined || one.value === other.value) return undefined;
    return explain(this.#run, { kind, index, one, other });
  }

  #threw(what: string, index: Index, error: unknown): Finding {
    this.#run.record.thrown ??= error;
    const message = `${what} threw at index ${index} of the same log: ${thrownText(error)}`;
    return { check: "machine: throws on the same log", message };
  }

  /** Indexes at which to restore a snapshot: some of the run's, and some spread over the log. */
  #points(): ReadonlySet<Index | undefined> {
    const indexes = this.#commands.map(({ index }) => index);
    const own = Array.from({ length: SNAPSHOTS }, (_, nth) =>
      indexes.at(Math.floor((indexes.length * (nth + 1)) / (SNAPSHOTS + 1))),
    );
    return new Set([...own, ...[...this.#run.record.restored].slice(0, SNAPSHOTS)]);
  }
}
