/** Derives the next version of a machine from the version before it (application-9). */

import { ConfigError } from "@holdfast/raft";
import { checkNames, shown } from "../known-options.ts";
import { type AnyMachine, checkMachine, FIELDS, markDerived } from "./check-machine.ts";
import { failedFirstUpgrade } from "./first-state.ts";
import type { Schema } from "./inputs.ts";
import type { Machine, NoCalls } from "./machine.ts";
import { Timers } from "./timers.ts";
import { START, UPGRADED_BY, Version } from "./version.ts";
import type { Changes, Merged, NewState, Unset } from "./version-types.ts";

/**
 * Returns the version after `previous`. It keeps the commands, queries and validators that
 * `changes` doesn't replace, or remove with `null`. It never keeps `upgrade`. Throws `ConfigError`.
 *
 * @example
 * ```ts
 * const counterV2 = nextVersion(counter, {
 *   upgrade: (old) => ({ ...old, resets: 0 }),
 *   commands: {
 *     reset(state) {
 *       state.total = 0;
 *       return ++state.resets;
 *     },
 *   },
 * });
 * ```
 */
export function nextVersion<
  Old extends object,
  OldC,
  OldQ,
  S extends object = never,
  U extends object = Old & Unset,
  C = NoCalls,
  Q = NoCalls,
  I extends Readonly<Record<string, Schema | null>> = NoCalls,
  CName extends string = never,
  QName extends string = never,
  Field extends Exclude<keyof AnyMachine, "previous"> = never,
  Typed = unknown,
>(
  previous: Machine<Old, OldC, OldQ>,
  changes: Changes<Old, OldC, OldQ, S, U, C, Q, I, CName, QName, Field, Typed>,
): Machine<NewState<Old, S, U>, Merged<OldC, C, I>, Merged<OldQ, Q, I>>;
export function nextVersion(previous: AnyMachine, given: object): AnyMachine {
  const changes: Partial<AnyMachine> = given;
  checkArguments(previous, changes);
  const { commands, queries, inputs, ...others } = changes;
  const { upgrade: _, version = 1, ...kept } = previous;
  const calls = {
    commands: merged("commands", previous.commands, commands),
    queries: merged("queries", previous.queries, queries),
  };
  const state = (): object => upgradedFirstState(previous, next);
  Reflect.set(state, UPGRADED_BY, changes.upgrade);
  const next = {
    ...kept,
    version: version + 1,
    previous,
    ...(changes.upgrade !== undefined && { state }),
    ...Object.fromEntries(Object.entries(others).filter(([, value]) => value !== undefined)),
    ...calls,
    inputs: merged("inputs", keptInputs(previous, calls), inputs, previous.inputs),
  } as AnyMachine;
  checkMachine(markDerived(next));
  return next;
}

function checkArguments(previous: AnyMachine, changes: Partial<AnyMachine>): void {
  if (typeof previous?.state !== "function") {
    const rule = "must come from machine() or nextVersion()";
    throw new ConfigError("previous", `${rule}, got ${shown(previous)}`);
  }
  checkMachine(previous);
  const names = FIELDS.filter((name) => name !== "previous");
  checkNames(changes, names);
  // The old encoding would drop the new fields of the state without a word.
  const mayDiffer = changes.state !== undefined || changes.upgrade !== undefined;
  if (mayDiffer && previous.snapshot !== undefined && !(changes.snapshot && changes.restore)) {
    const remedy = "pass snapshot and restore, which may be the old ones if they store all of it";
    throw new ConfigError("machine.snapshot", `isn't kept when the state changes: ${remedy}`);
  }
}

/** `removable` has further names that `changes` may set to null. */
function merged(group: string, old: object = {}, changes: object = {}, removable = old): object {
  if (typeof changes !== "object" || changes === null || Symbol.iterator in changes) {
    throw new ConfigError(`machine.${group}`, `must be an object, got ${shown(changes)}`);
  }
  for (const [name, value] of Object.entries(changes)) {
    if (value !== null || Object.hasOwn(old, name) || Object.hasOwn(removable, name)) continue;
    const why = "can't be removed, as the previous version doesn't have it";
    throw new ConfigError(`machine.${group}.${name}`, why);
  }
  const all = Object.entries({ ...old, ...changes });
  return Object.fromEntries(all.filter(([, value]) => value !== null));
}

/** A validator stays with its name. It also follows a function that is renamed or comes back. */
function keptInputs(previous: AnyMachine, calls: Record<"commands" | "queries", object>): object {
  const old = new Version(previous);
  const inputs = [...Object.entries(calls.commands), ...Object.entries(calls.queries)].map(
    ([name, call]) => [name, old.inputs.get(name) ?? lastValidatorOf(call, old)] as const,
  );
  return Object.fromEntries(inputs.filter(([, schema]) => schema !== undefined));
}

function lastValidatorOf(call: unknown, version: Version | undefined): Schema | undefined {
  if (version === undefined) return undefined;
  const hasCall = [...version.commands, ...version.queries].some(([, one]) => one === call);
  return hasCall ? version.validatorOf(call) : lastValidatorOf(call, version.previous);
}

/** Without `state`, a new cluster begins as an unused cluster of the old version would continue. */
function upgradedFirstState(previous: AnyMachine, next: AnyMachine): object {
  const state = previous.state();
  try {
    return new Version(next).upgradedAt(START, state, previous.version ?? 1, new Timers());
  } catch (error) {
    throw failedFirstUpgrade(next.version ?? 1, error);
  }
}
