/**
 * Picks the few values of a large state that a command has most likely changed: totals and other
 * small properties, the size and the last items of each collection, and the items that the input of
 * the command names. They can be hashed before each answer, which the whole state can't.
 */

import { valueFormat as format } from "@holdfast/library";

type Key = string | number;

/** About the number of objects in an outline. Each object divides its share among its values. */
const OBJECTS_MAX = 4096;
/** A collection up to this size is taken whole. Of a larger one, only the last items are. */
const WHOLE_ITEMS_MAX = 32;
const LAST_ITEMS = 4;
/** Of a text or a byte array, only the end is taken. */
const END_LENGTH = 64;
const KEYS_MAX = 8;

/** Equal states and inputs give equal outlines. The outline of an object keeps its names. */
export function outlineOf(state: object, input: unknown): object {
  const keys = valuesIn(input).flatMap(valuesIn).filter(isKey).slice(0, KEYS_MAX);
  return outline(state, keys, OBJECTS_MAX) as object;
}

function outline(value: unknown, keys: readonly Key[], share: number): unknown {
  if (typeof value === "string") return [value.length, value.slice(-END_LENGTH)];
  if (typeof value !== "object" || value === null) return value;
  const tag = format.tagOf(value);
  if (tag === format.DATE) return value;
  if (tag === format.BYTES) {
    const bytes = value as Uint8Array;
    return [bytes.length, ...bytes.subarray(-END_LENGTH)];
  }
  if (share < 1) return undefined;
  const outlines = (items: readonly unknown[]): unknown[] =>
    items.map((item) => outline(item, keys, share / (items.length + 1)));
  if (tag === format.MAP) {
    const map = value as ReadonlyMap<unknown, unknown>;
    const names = [...lastOf(map.keys(), map.size), ...keys];
    return outlines([map.size, ...names, ...names.map((name) => map.get(name))]);
  }
  if (tag === format.SET) {
    const set = value as ReadonlySet<unknown>;
    return outlines([set.size, ...lastOf(set, set.size), ...keys.map((key) => set.has(key))]);
  }
  const own = (key: Key): unknown =>
    Object.hasOwn(value, key) ? Reflect.get(value, key) : undefined;
  if (Array.isArray(value))
    return outlines([value.length, ...value.slice(firstTaken(value.length)), ...keys.map(own)]);
  const all = Object.keys(value);
  const named = keys.filter((key) => Object.hasOwn(value, key));
  const names = [...all.slice(firstTaken(all.length)), ...named];
  const values = outlines(names.map(own));
  return Object.fromEntries(names.map((name, nth) => [name, values[nth]]));
}

function firstTaken(size: number): number {
  return size > WHOLE_ITEMS_MAX ? size - LAST_ITEMS : 0;
}

function lastOf(items: Iterable<unknown>, size: number): unknown[] {
  const last: unknown[] = [];
  let skipped = firstTaken(size);
  for (const item of items) if (skipped-- <= 0) last.push(item);
  return last;
}

/** The first values of an array or a plain object. Any other value stands for itself. */
function valuesIn(input: unknown): readonly unknown[] {
  if (Array.isArray(input)) return input.slice(0, KEYS_MAX);
  const isObject = typeof input === "object" && input !== null;
  const isPlain = isObject && format.tagOf(input) === format.OBJECT;
  return isPlain ? Object.values(input).slice(0, KEYS_MAX) : [input];
}

function isKey(value: unknown): value is Key {
  return typeof value === "string" || typeof value === "number";
}
