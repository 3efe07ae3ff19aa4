/** Checks the user's machine and functions among the options of `simulate`, and joins them. */

import { type AnyMachine, type ApplicationMachine, simulated } from "@holdfast/library";
import { ConfigError } from "@holdfast/raft";
import type { Pump } from "@holdfast/virtual";
import { SimulateOptionError } from "../simulate-errors.ts";
import { numberOf } from "./upgrade-run.ts";
import { HeldMachine, type UserMachine } from "./user-machine.ts";
import type { UserCode, UserWorkload } from "./user-run.ts";

/** The fields of `SimulateOptions` that hold the user's code, for any machine. */
export interface CodeOptions {
  readonly machine: AnyMachine | (() => UserMachine);
  readonly workload: UserWorkload;
  readonly oldWorkloads?: Readonly<Record<string, UserWorkload | undefined>> | undefined;
  readonly invariant?: ((subject: unknown) => unknown) | undefined;
  readonly state?: ((subject: unknown) => unknown) | undefined;
}

const PARTS = ["apply", "snapshot", "restore"] as const;

/** Throws `SimulateOptionError`. */
export function codeOf(options: CodeOptions, pump: Pump): UserCode {
  const { machine, workload, invariant, state } = options;
  const isDeclared = typeof machine !== "function";
  const create = isDeclared ? () => simulated(machine) : machine;
  const subjectOf = (made: UserMachine): unknown =>
    isDeclared && "machine" in made ? made.state?.() : made;
  const make = (): HeldMachine =>
    new HeldMachine(create(), state && ((made) => state(subjectOf(made))));
  const first = firstMachine(make, machine);
  const { declared } = first;
  const versions = isDeclared ? versionsOf(first.probe?.application.newest) : [];
  const check = ({ made }: HeldMachine): void => {
    const verdict = invariant?.(subjectOf(made));
    if (!isDeclared) return;
    // A function that returns its condition, or a promise, would otherwise never fail.
    if (verdict === false) throw new Error("It returned false");
    if (!(verdict instanceof Promise)) return;
    verdict.catch(() => {});
    throw new TypeError("It returned a promise: an invariant can't be async");
  };
  return {
    ...{ make, declared, versions, pump },
    workloads: workloadsOf(options, versions),
    ask: (random, nth, earlier) => first.encode(workload(random, nth, earlier.of(declared))),
    invariant: invariant && check,
  };
}

function firstMachine(make: () => HeldMachine, given: CodeOptions["machine"]): HeldMachine {
  const rule = "must come from machine(), or be a function that makes a machine over bytes";
  if (typeof given !== "function" && !("commands" in given)) {
    throw new SimulateOptionError("machine", rule, given);
  }
  let held: HeldMachine;
  try {
    held = make();
  } catch (cause) {
    throw unusable(given, cause);
  }
  const missing = PARTS.find((part) => typeof held.machine?.[part] !== "function");
  if (missing === undefined) return held;
  if ("commands" in held.made) {
    throw new SimulateOptionError("machine", "must be the machine, not a function for it", given);
  }
  throw new SimulateOptionError("machine", `must make a machine with ${missing}`, held.made);
}

function unusable(given: unknown, cause: unknown): SimulateOptionError {
  return cause instanceof ConfigError
    ? new SimulateOptionError("machine", `is refused (${cause.message})`, given, { cause })
    : new SimulateOptionError("machine", "must make a machine", cause, { cause });
}

/** Oldest first. Like a member, it leaves out a placeholder, which couldn't fill a state. */
function versionsOf(version: ApplicationMachine["newest"] | undefined): AnyMachine[] {
  return version === undefined ? [] : [...versionsOf(version.previous), version.declared];
}

function workloadsOf(
  { workload, oldWorkloads = {} }: CodeOptions,
  versions: readonly AnyMachine[],
): Map<number, UserWorkload> {
  const old = versions.map(numberOf);
  const workloads = new Map([[old.pop() ?? 1, workload]]);
  for (const [key, one] of Object.entries(oldWorkloads)) {
    if (!old.includes(Number(key))) {
      const rule =
        old.length > 0
          ? `must have earlier versions as its keys (${old.join(", ")})`
          : "needs a machine from nextVersion as the option machine";
      throw new SimulateOptionError("oldWorkloads", rule, oldWorkloads);
    }
    if (typeof one === "function") workloads.set(Number(key), one);
    else if (one !== undefined) {
      throw new SimulateOptionError("oldWorkloads", `must have a function for version ${key}`, one);
    }
  }
  return workloads;
}
