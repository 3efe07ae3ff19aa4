/** Finds the part of an application's state that a path such as `users["a.b"].tags[0]` names. */

import { types } from "node:util";
import { CallError } from "@holdfast/library";
import { ownValue } from "./json-chunks.ts";
import { outlineOf, shortText } from "./outline.ts";

/** Enough for about ten keys in an error message. */
const OUTLINE_BYTES = 600;

/** Each step is a name or a number. Throws `CallError`, which says what there is instead. */
export function partAt(state: object, steps: readonly unknown[]): unknown {
  let [part, path]: [unknown, string] = [state, ""];
  for (const step of steps) {
    const name = shortText(JSON.stringify(step));
    const found = childOf(part, step);
    if (found === undefined) {
      const message = `${path.replace(/^\./, "") || "The state"} has no ${name}: ${described(part)}`;
      throw new CallError("CALL_REFUSED", message, { reason: "not-found" });
    }
    [part] = found;
    path += /^"\w+"$/.test(name) ? `.${step}` : `[${name}]`;
  }
  return part;
}

/** The result is wrapped, because a key that exists may have the value undefined. */
function childOf(parent: unknown, step: unknown): [unknown] | undefined {
  if (typeof parent !== "object" || parent === null) return undefined;
  const name = String(step);
  if (!types.isMap(parent) && !types.isSet(parent)) {
    return Object.hasOwn(parent, name) ? [ownValue(parent, name)] : undefined;
  }
  // A command line has no types, so `orders.7` also finds the number 7 and the bigint 7n.
  const keys = [step, name, Number(name), /^-?\d+$/.test(name) && BigInt(name), true, false, null];
  const key = keys.find((one) => String(one) === name && parent.has(one));
  if (key === undefined) return undefined;
  return [types.isMap(parent) ? parent.get(key) : key];
}

function described(value: unknown): string {
  const { text, parts = [], more } = outlineOf(value, OUTLINE_BYTES);
  const names = parts.flatMap(({ name }) => name ?? []);
  if (names.length === 0) return `it is ${text === "Object" ? "empty" : text}`;
  const hint = names.some((name) => name.includes(".")) ? '; write a key with dots as ["a.b"]' : "";
  return `its keys are ${names.join(", ")}${more === undefined ? "" : " and more"}${hint}`;
}
