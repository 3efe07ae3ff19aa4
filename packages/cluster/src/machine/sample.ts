/** Makes a small copy of a state that is too large to copy whole, to try a function on it. */

import { ARRAY, DATE, dateOf, MAP, SET, tagOf, timeOf } from "../values/value-format.ts";

const VALUES_MAX = 10_000;
const ITEMS_MAX = 64;
/** A collection gives up items before each of them would get fewer values than this. */
const ITEM_VALUES_MIN = 256;
const DEPTH_MAX = 16;

/**
 * Copies the first items of each collection, and the first fields of each object. `values` is about
 * the size of the copy. Equal states have equal samples.
 */
export function sampleOf(value: unknown, values: number = VALUES_MAX, depth = 0): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (values < 1 || depth === DEPTH_MAX) return undefined;
  if (ArrayBuffer.isView(value)) return Uint8Array.prototype.slice.call(value, 0, ITEMS_MAX);
  const tag = tagOf(value);
  if (tag === DATE) return dateOf(timeOf(value));
  const isCollection = tag === ARRAY || tag === SET || tag === MAP;
  const items = isCollection
    ? firstOf(value as Iterable<unknown>, Math.ceil(values / ITEM_VALUES_MIN))
    : firstOf(Object.keys(value), ITEMS_MAX).map((name) => [name, Reflect.get(value, name)]);
  const copy = (item: unknown): unknown => sampleOf(item, values / items.length, depth + 1);
  if (tag === ARRAY) return items.map(copy);
  if (tag === SET) return new Set(items.map(copy));
  const entries = (items as unknown[][]).map(([key, item]) => [copy(key), copy(item)] as const);
  return tag === MAP ? new Map(entries) : Object.fromEntries(entries);
}

function firstOf<T>(all: Iterable<T>, count: number): T[] {
  const items: T[] = [];
  for (const item of all) if (items.push(item) === count) break;
  return items;
}
