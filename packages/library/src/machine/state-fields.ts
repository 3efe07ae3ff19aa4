/**
 * Finds a field that was added to `state()` without a migration (application-8). `state()` makes
 * only the state of a new cluster, so existing data lacks that field, and a command that adds to it
 * stores NaN. The ledger records the fields when a version begins, and each start compares them.
 *
 * The state itself can't be compared instead. Commands may add and delete fields, and a replay with
 * the changed code would have created the missing one.
 */

import { OBJECT, tagOf } from "../values/value-format.ts";

/** The fields of an object by their names, or "any" for a value whose fields aren't compared. */
export type Fields = ReadonlyMap<string, Fields> | "any";

/** An object whose names don't fit into what is left of this counts as a dictionary. */
const NAMES_LENGTH_MAX = 4096;
const DEPTH_MAX = 4;
/** Such a name is a key that `state()` may compute, such as a date or an id. */
const KEY = /^\d|(\d\D*){3}/;

/** The fields of a first state, and those of the plain objects in it. */
export function fieldsOf(state: object): Fields {
  if (Symbol.iterator in state) return "any";
  return fieldsIn(state, 1, { lengthLeft: NAMES_LENGTH_MAX });
}

/** The paths of the fields that `fields` has and `recorded` lacks, such as `totals.takings`. */
export function addedTo(recorded: Fields, fields: Fields): string[] {
  if (recorded === "any" || fields === "any") return [];
  return [...fields].flatMap(([name, inner]) => {
    const known = recorded.get(name);
    return known === undefined ? name : addedTo(known, inner).map((path) => `${name}.${path}`);
  });
}

function fieldsIn(object: object, depth: number, budget: { lengthLeft: number }): Fields {
  const keys = Object.keys(object);
  if (keys.length > budget.lengthLeft || keys.join().length > budget.lengthLeft) return "any";
  const names = keys.filter((name) => !KEY.test(name));
  // An object that begins empty inside the state is a dictionary, and its first keys are data.
  if (names.length === 0 && depth > 1) return "any";
  budget.lengthLeft -= names.join().length;
  const fields = new Map<string, Fields>();
  for (const name of names) {
    const value: unknown = Reflect.get(object, name);
    const isPlain = typeof value === "object" && value !== null && tagOf(value) === OBJECT;
    fields.set(name, isPlain && depth < DEPTH_MAX ? fieldsIn(value, depth + 1, budget) : "any");
  }
  return fields;
}
