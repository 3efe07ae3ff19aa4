/** Values of shared maps, as JSON, so that people and other languages can read and set them. */

import { messageOf } from "@holdfast/replica";
import { Refused } from "../errors.ts";
import { bytesOf, textOf } from "./keys.ts";

/** Throws `Refused` if JSON would silently change the value. */
export function encodeJson(value: unknown): Uint8Array {
  try {
    return bytesOf(JSON.stringify(value, check));
  } catch (error) {
    throw refusalOf(error);
  }
}

/** `JSON.stringify` itself throws for a cycle, and if the stack is too small. */
function refusalOf(error: unknown): Refused {
  if (error instanceof Refused) return error;
  const why = error instanceof RangeError ? "it is too deep or too large" : messageOf(error);
  return new Refused(`The value can't be stored as JSON: ${why.split("\n")[0]}`);
}

/**
 * Called by `JSON.stringify` for each property, and for the value itself as the property "". Dates
 * have already become text in the second argument.
 */
function check(this: Readonly<Record<string, unknown>>, key: string, _converted: unknown): unknown {
  const value = this[key];
  const isLeftOut = value === undefined && key !== "" && !Array.isArray(this);
  if (isJson(value) || isLeftOut) return value;
  const where = key === "" ? "The value" : `The property ${key}`;
  const what = typeof value === "number" ? value : Object.prototype.toString.call(value);
  throw new Refused(`${where} can't be stored as JSON: ${what}`);
}

function isJson(value: unknown): boolean {
  if (typeof value !== "object" || value === null) {
    return value === null || ["string", "boolean"].includes(typeof value) || Number.isFinite(value);
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  // Each realm has an `Object.prototype` of its own.
  return Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * Text that isn't JSON is a value, too: people may have typed it into etcdctl. All readers share
 * the value, so it is frozen.
 */
export function decodeJson<V>(bytes: Uint8Array): V {
  const text = textOf(bytes);
  try {
    return frozen(JSON.parse(text));
  } catch {
    return text as V;
  }
}

/** Without recursion: whether the stack is deep enough would differ between processes. */
function frozen<V>(root: V): V {
  const rest: unknown[] = [root];
  while (rest.length > 0) {
    const value = rest.pop();
    if (typeof value !== "object" || value === null) continue;
    for (const child of Object.values(Object.freeze(value))) rest.push(child);
  }
  return root;
}
