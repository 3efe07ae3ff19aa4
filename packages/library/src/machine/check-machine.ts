/** Finds mistakes in a declared machine that the compiler doesn't, or that JavaScript allows. */

import { ConfigError } from "@holdfast/raft";
import { checkNames, shown } from "../known-options.ts";
import { isPromise } from "./is-promise.ts";
import type { Machine } from "./machine.ts";

export type AnyMachine = Machine<object, object, object>;

/**
 * For a member without a machine. One can be added later: it begins with its initial state, because
 * version 0 has left nothing. So no other machine may have that version.
 */
export const NO_MACHINE: AnyMachine = { state: () => ({}), commands: {}, version: 0 };

/**
 * `nextVersion` keeps the fields that it has set under this key, which all copies of the package
 * share. A spread copies the mark, so it may change other fields, but not these.
 */
const DERIVED = Symbol.for("holdfast.nextVersion");
const DERIVED_FIELDS = ["version", "previous", "upgrade"] as const;

export const FIELDS: readonly string[] = Object.keys({
  state: true,
  commands: true,
  queries: true,
  inputs: true,
  onThrow: true,
  atomic: true,
  version: true,
  previous: true,
  activation: true,
  upgrade: true,
  snapshot: true,
  restore: true,
} satisfies Record<keyof AnyMachine, true>);

/** Throws `ConfigError`, which names the field. */
export function checkMachine(declared: AnyMachine): void {
  if (typeof declared !== "object" || declared === null) {
    throw new ConfigError("machine", `must come from machine(), got ${shown(declared)}`);
  }
  checkNames(declared, FIELDS);
  const { state, commands, queries = {}, snapshot, restore, version = 1 } = declared;
  if (typeof state !== "function") wrong("state", "must be a function", state);
  for (const [group, functions] of Object.entries({ commands, queries })) {
    if (typeof functions !== "object" || functions === null) {
      wrong(group, "must be an object with functions", functions);
    }
    for (const [name, one] of Object.entries(functions)) checkFunction(`${group}.${name}`, one);
  }
  const isValid = Number.isSafeInteger(version) && version >= 1;
  if (!isValid && declared !== NO_MACHINE) {
    wrong("version", "must be a whole number, 1 or more", version);
  }
  if ((snapshot === undefined) !== (restore === undefined)) {
    const missing = snapshot === undefined ? "snapshot" : "restore";
    wrong(missing, "is needed: snapshot and restore belong together", undefined);
  }
  checkDerived(declared);
  checkInputs(declared);
  checkAtomic(declared);
  checkActivation(declared);
  checkChanges(declared);
}

export function markDerived(declared: AnyMachine): AnyMachine {
  return Object.assign(declared, { [DERIVED]: DERIVED_FIELDS.map((name) => declared[name]) });
}

/** A spread of a version would inherit its `upgrade`, and convert the state twice. */
function checkDerived(declared: AnyMachine): void {
  const { upgrade, previous, version = 1 } = declared;
  if (upgrade === undefined && previous === undefined) return;
  const mark: unknown[] = Reflect.get(declared, DERIVED) ?? [];
  if (DERIVED_FIELDS.every((name, nth) => declared[name] === mark[nth])) return;
  const rule = "must come from nextVersion";
  if (previous !== undefined) {
    const remedy = "write nextVersion(previous, changes), with only what this version changes";
    throw new ConfigError("machine.previous", `${rule}: ${remedy}`);
  }
  if (version === 1) throw new ConfigError("machine.upgrade", `${rule}: version 1 needs none`);
  const placeholder = `machine({ version: ${version - 1}, state: () => ({}), commands: {} })`;
  const withoutCode = `If the old code is gone, write nextVersion(${placeholder}, definition), where definition is all that you pass to machine() now`;
  throw new ConfigError(
    "machine.upgrade",
    `${rule}: derive this version from the old machine. ${withoutCode}`,
  );
}

function checkInputs({ commands, queries = {}, inputs = {} }: AnyMachine): void {
  if (typeof inputs !== "object" || inputs === null) {
    wrong("inputs", "must be an object with validators", inputs);
  }
  for (const [name, schema] of Object.entries(inputs)) {
    if (typeof schema?.["~standard"]?.validate !== "function") {
      wrong(`inputs.${name}`, "must be a Standard Schema, as zod or valibot make them", schema);
    }
    if (!Object.hasOwn(commands, name) && !Object.hasOwn(queries, name)) {
      throw new ConfigError(`machine.inputs.${name}`, "must have the name of a command or query");
    }
  }
}

function checkAtomic({ atomic = false, snapshot }: AnyMachine): void {
  if (typeof atomic !== "boolean") wrong("atomic", "must be true or false", atomic);
  if (atomic && snapshot !== undefined) {
    wrong("atomic", "must be false if the machine has its own snapshot", atomic);
  }
}

function checkActivation({ activation = "automatic", previous, version = 1 }: AnyMachine): void {
  if (activation !== "automatic" && activation !== "manual") {
    wrong("activation", 'must be "automatic" or "manual"', activation);
  }
  if (activation === "manual" && version > 1 && previous === undefined) {
    wrong("previous", "is needed for manual activation: use nextVersion", previous);
  }
}

function checkChanges({ onThrow = "fail", upgrade, previous, version = 1 }: AnyMachine): void {
  if (onThrow !== "fail" && onThrow !== "stop") {
    wrong("onThrow", 'must be "fail" or "stop"', onThrow);
  }
  if (upgrade !== undefined) checkFunction("upgrade", upgrade);
  if (previous === undefined) return;
  const before = previous?.version ?? 1;
  if (!(before < version)) wrong("version", `must be above ${before}, that of previous`, version);
  checkMachine(previous);
}

/** Throws `ConfigError` unless `state`, which the function `by` has returned, can be changed. */
export function checkState(state: unknown, by: "state" | "upgrade" | "restore"): void {
  if (typeof state === "object" && state !== null && !isPromise(state)) return;
  wrong(by, "must return an object, which commands then change", state);
}

function checkFunction(field: string, one: unknown): void {
  if (typeof one !== "function") wrong(field, "must be a function", one);
  if (Object.prototype.toString.call(one) !== "[object Function]") {
    wrong(field, "can't be async or a generator: wait before you call it", one);
  }
}

function wrong(field: string, rule: string, value: unknown): never {
  throw new ConfigError(`machine.${field}`, `${rule}, got ${shown(value)}`);
}
