/**
 * Decides whether an older version of a command can take the input of a newer one (application-30).
 *
 * During a rollout, new code calls a cluster that still runs the old machine. Only the caller is
 * certain to have both versions, and only their validators show which input is meant for which.
 */

import { isRefused } from "../errors.ts";
import { areEqual } from "../values/value-bytes.ts";
import { ARRAY, BYTES, DATE, MAP, SET, tagOf } from "../values/value-format.ts";
import { copyInput, encodeInput } from "./call-bytes.ts";
import { type Rethrow, type Schema, type Valid, validated } from "./inputs.ts";
import type { Version } from "./version.ts";

/** A value that comes later only if a validator is asynchronous. */
type Eventual<T> = T | Promise<T>;

/** A call, as far as validators need it. */
export interface GivenCall {
  readonly name: string;
  readonly input: unknown;
  readonly rethrow: Rethrow;
}

/** The commands with a validator that an older version has with another validator, or with none. */
export function revalidatedNames(newest: Version): ReadonlySet<string> {
  const names = [...newest.commands.keys()].filter((name) => newest.inputs.has(name));
  const differs = (name: string, old: Version): boolean =>
    old.commands.has(name) && old.inputs.get(name) !== newest.inputs.get(name);
  const versions = versionsFrom(newest, 0);
  return new Set(names.filter((name) => versions.some((old) => differs(name, old))));
}

/**
 * Why the call must wait while the cluster runs this version, as the predicate of a sentence about
 * the old command. Undefined if the call may run. Throws or rejects like `rethrow`.
 */
export function misfitOf(
  newest: Version,
  running: number,
  call: GivenCall,
): Eventual<string | undefined> {
  const { name, input } = call;
  // If the running version lacks the command, the call would run in the first one that has it.
  const old = versionsFrom(newest, running).find(({ commands }) => commands.has(name));
  const [oldSchema, newSchema] = [old?.inputs.get(name), newest.inputs.get(name)];
  if (old === undefined || newSchema === undefined || oldSchema === newSchema) return undefined;
  const ifNew = (why: string, isHarmless: (output: unknown) => boolean = () => false) =>
    after(accepted(newSchema, call), (valid) =>
      valid === undefined || isHarmless(valid.input) ? undefined : why,
    );
  if (oldSchema === undefined) {
    // A version may add a validator to a function that stays. That function knows the input,
    // unless the validator changes it, or fills in a default.
    const isKept = old.commands.get(name) === newest.commands.get(name);
    return ifNew("has no validator", (output) => isKept && isAlike(input, output));
  }
  return after(accepted(oldSchema, call), (valid) => {
    if (valid === undefined) return ifNew("refuses this input");
    if (!hasLoss(input, valid.input)) return undefined;
    // Both validators may ignore a field, or convert the input in the same way.
    return ifNew("drops a field of this input", (output) => isSame(output, valid.input));
  });
}

/** The version that runs in place of `running`, and the later ones, oldest first. */
function versionsFrom(newest: Version, running: number): readonly Version[] {
  const { previous } = newest;
  if (previous === undefined || previous.number < running) return [newest];
  return [...versionsFrom(previous, running), newest];
}

/** Undefined if the validator refuses. It gets a copy of the input, which it may change. */
function accepted(schema: Schema, { input, rethrow }: GivenCall): Eventual<Valid | undefined> {
  try {
    const valid = validated(schema, copyInput(input), rethrow);
    return valid instanceof Promise ? valid.catch(unlessRefused) : valid;
  } catch (error) {
    return unlessRefused(error);
  }
}

function unlessRefused(error: unknown): undefined {
  if (!isRefused(error)) throw error;
}

/** Takes the next step at once if it can, so that the call keeps its place among the others. */
function after<T, R>(value: Eventual<T>, next: (value: T) => Eventual<R>): Eventual<R> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/**
 * Whether `output` lacks a field or an item of `input`, at any depth. A field that is undefined
 * doesn't count. `isKept` compares the values that have no parts. By default, those may change.
 */
function hasLoss(
  input: unknown,
  output: unknown,
  isKept = (_given: unknown, kept: unknown): boolean => kept !== undefined,
): boolean {
  const pairs: (readonly [unknown, unknown])[] = [[input, output]];
  // An input may refer to one object from many places.
  const seen = new Map<unknown, Set<unknown>>();
  for (const [given, kept] of pairs) {
    if (given === undefined || seen.get(given)?.has(kept)) continue;
    const parts = partsOf(given);
    if (parts === undefined) {
      if (!isKept(given, kept)) return true;
      continue;
    }
    seen.set(given, (seen.get(given) ?? new Set()).add(kept));
    const keptParts = partsOf(kept);
    for (const [key, part] of parts) pairs.push([part, keptParts?.get(key)]);
  }
  return false;
}

/** Like `isSame`, but in any order of the fields, which a validator may change. */
function isAlike(one: unknown, other: unknown): boolean {
  return !hasLoss(one, other, isSame) && !hasLoss(other, one, isSame);
}

/** The fields or items of a value, by their keys or positions. Undefined if it can't have any. */
function partsOf(value: unknown): ReadonlyMap<unknown, unknown> | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const tag = tagOf(value);
  if (tag === DATE || tag === BYTES) return undefined;
  if (tag === MAP) return value as ReadonlyMap<unknown, unknown>;
  const isList = tag === ARRAY || tag === SET;
  return new Map<unknown, unknown>(
    isList ? [...(value as Iterable<unknown>)].entries() : Object.entries(value),
  );
}

/** False also if a validator has returned what can't be sent. */
function isSame(one: unknown, other: unknown): boolean {
  try {
    return Object.is(one, other) || areEqual(encodeInput(one), encodeInput(other));
  } catch {
    return false;
  }
}
