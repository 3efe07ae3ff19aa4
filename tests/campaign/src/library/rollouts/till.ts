/**
 * The application of the recipe `rollouts`. Its state records the migrations that it has been
 * through, so a member that has run another version than the others gives other answers.
 */

import { type At, type Cluster, type Machine, machine, nextVersion } from "@holdfast/library";
import type { Program } from "../world/program.ts";

/** The commands that a version may lack. Only timers call `ring`. */
export const OPTIONAL = ["tip", "ring"] as const;
export type Optional = (typeof OPTIONAL)[number];

export interface TillVersion {
  readonly number: number;
  readonly optional: readonly Optional[];
  readonly isManual: boolean;
}

/** The versions in the code of one process, oldest first. */
export type Build = readonly TillVersion[];

export interface Till {
  /** The first version, and each one whose `upgrade` has run. */
  readonly versions: number[];
  /** The ids of the calls that have run. */
  readonly calls: number[];
  rings: number;
}

export interface Payment {
  readonly id: number;
  /** The validator refuses the payment after this date. */
  readonly until: number;
}

type Commands = {
  /** Both return the version that has run them. */
  readonly pay: (till: Till, payment: Payment, at: At) => number;
  readonly tip: (till: Till, id: number, at: At) => number;
  readonly remind: (till: Till, afterMs: number, at: At) => void;
  readonly ring: (till: Till) => void;
};
type Queries = { readonly all: (till: Till) => Till };
export type TillMachine = Machine<Till, Commands, Queries>;

const COMMANDS: Commands = {
  pay: (till, { id }, at) => COMMANDS.tip(till, id, at),
  tip(till, id, at) {
    till.calls.push(id);
    return at.version;
  },
  remind(_till, afterMs, at) {
    try {
      at.schedule(`${at.index}`, { afterMs, command: "ring" });
    } catch {
      // Not all members have `ring`, and they all know that.
    }
  },
  ring: (till) => void till.rings++,
};

/** `date` is the wall clock of the process. */
export function tillOf(build: Build, date: () => number): TillMachine {
  const validate = (value: unknown) =>
    (value as Payment).until > date() ? { value } : { issues: [{ message: "is in the past" }] };
  // Without a type, the validator leaves the type of the command's input alone.
  const inputs = { pay: { "~standard": { validate } } } as Record<never, never>;
  let till = machine({
    state: (): Till => ({ versions: [1], calls: [], rings: 0 }),
    inputs,
    commands: COMMANDS,
    queries: { all: (state: Till) => state },
  }) as TillMachine;
  for (const { number, optional, isManual } of build.slice(1)) {
    const removed = OPTIONAL.filter((name) => name in till.commands).map((name) => [name, null]);
    const kept = optional.map((name) => [name, COMMANDS[name]]);
    till = nextVersion(till, {
      version: number,
      activation: isManual ? "manual" : "automatic",
      upgrade: (old: Till): Till => ({ ...old, versions: [...old.versions, number] }),
      commands: Object.fromEntries([...removed, ...kept]),
    }) as TillMachine;
  }
  return till;
}

export function tillIn(program: Program): Cluster<TillMachine> {
  return program.cluster as unknown as Cluster<TillMachine>;
}
