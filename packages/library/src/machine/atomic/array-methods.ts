/**
 * The methods that a call gets for an array of the state. Through a proxy, the built-in methods
 * would be correct, but they would move each item by itself and make a face for it.
 */

import { withFaces } from "./iterators.ts";
import { faceOf, ORIGINAL, originalOf, realOf, running, storedOf } from "./running.ts";

type Method = (this: unknown[], ...all: unknown[]) => unknown;
/** Gets the real array, the arguments, and the array's face. */
type Shortcut = (array: unknown[], all: unknown[], face: unknown[]) => unknown;

/** More items than this aren't spread into the arguments of a function. */
const SPREAD_MAX = 1000;
const SCANS = "every filter find findIndex findLast findLastIndex forEach map some".split(" ");
const SEARCHES = ["includes", "indexOf", "lastIndexOf"];

/** An input may have given an array a property that hides these, and an undo must not fail. */
const { slice: SLICE, splice: SPLICE, unshift: UNSHIFT } = Array.prototype;

const SHORTCUTS: Readonly<Record<PropertyKey, Shortcut>> = {
  push(array, items) {
    const { length } = array;
    if (items.length > 0) running?.changing(() => truncate(array, length));
    for (const item of items) array.push(storedOf(item, array, array.length));
    return array.length;
  },
  unshift(array, items) {
    splice(array, 0, 0, items);
    return array.length;
  },
  pop: (array) => splice(array, Math.max(0, array.length - 1), 1, [])[0],
  shift(array) {
    if (!(0 in array)) return splice(array, 0, 1, [])[0];
    const [first] = array;
    // For a long array, `shift` is much faster than `splice`.
    running?.changing(() => UNSHIFT.call(array, first));
    return faceOf(array.shift(), array);
  },
  splice(array, all) {
    const [from, count, ...items] = all;
    const at = Math.trunc(Number(from)) || 0;
    const start = at < 0 ? Math.max(0, array.length + at) : Math.min(at, array.length);
    return splice(array, start, all.length === 1 ? array.length : Number(count), items);
  },
  sort(array, [compare], face) {
    const sort = (): unknown[] => facesOf(array, array).sort(compare as undefined);
    reorder(array, (running ? running.wholly(sort) : sort()).map(realOf));
    return face;
  },
  reverse(array, _all, face) {
    reorder(array, array.slice().reverse());
    return face;
  },
  slice(array, all) {
    const part = array.slice(...(all as number[]));
    running?.reading(array.length, part.length);
    return facesOf(part, array);
  },
  [Symbol.iterator]: (array) => withFaces(array.values(), array, array.length, faceOf),
  ...Object.fromEntries(SCANS.map((name) => [name, scan(name)])),
  ...Object.fromEntries(SEARCHES.map((name) => [name, search(name)])),
};

/** By built-in method, the one that a call gets in its place. */
export const ARRAY_METHODS: ReadonlyMap<unknown, Method> = new Map(
  Reflect.ownKeys(SHORTCUTS).map((name) => {
    const native = nativeOf(name);
    const shortcut = SHORTCUTS[name] as Shortcut;
    function method(this: unknown[], ...all: unknown[]): unknown {
      const array = arrayBehind(this);
      return array === undefined ? native.apply(this, all) : shortcut(array, all, this);
    }
    return [native, Object.assign(method, { [ORIGINAL]: { real: native } })];
  }),
);

/** Call it before the items from `start` on change in any way. */
export function keepTail(array: unknown[], start: number): void {
  const tail = SLICE.call(array, start);
  running?.changing(() => overwrite(array, start, tail), tail.length);
}

/** The array behind a proxy of ours, if a method may work on it directly. */
function arrayBehind(face: unknown): unknown[] | undefined {
  const { real, isLocked } = originalOf(face) ?? {};
  return Array.isArray(real) && !isLocked && Object.isExtensible(real) ? real : undefined;
}

function splice(array: unknown[], start: number, count: number, given: unknown[]): unknown[] {
  const removed = array.slice(start, start + Math.max(0, Math.trunc(count) || 0));
  if (removed.length === 0 && given.length === 0) return removed;
  const items = given.map((item, nth) => storedOf(item, array, start + nth));
  // Spreading would also fill the holes among the removed items.
  if (Math.max(removed.length, items.length) > SPREAD_MAX || removed.includes(undefined)) {
    keepTail(array, start);
    overwrite(array, start, items.concat(array.slice(start + removed.length)));
  } else {
    running?.changing(() => SPLICE.call(array, start, items.length, ...removed));
    SPLICE.call(array, start, removed.length, ...items);
  }
  return facesOf(removed, array);
}

function facesOf(items: unknown[], array: unknown[]): unknown[] {
  return items.map((item) => faceOf(item, array));
}

/** Gives `array` the items of `sorted`. An order that stays the same counts as no change. */
function reorder(array: unknown[], sorted: unknown[]): void {
  const isSame = (at: number): boolean =>
    Object.is(array[at], sorted[at]) && at in array === at in sorted;
  let start = 0;
  while (start < sorted.length && isSame(start)) start++;
  if (start === sorted.length) return;
  keepTail(array, start);
  overwrite(array, start, sorted.slice(start));
}

/** Replaces all items from `start` on, and keeps the holes of `tail`. */
export function overwrite(array: unknown[], start: number, tail: unknown[]): void {
  truncate(array, start);
  tail.forEach((item, nth) => {
    array[start + nth] = item;
  });
  truncate(array, start + tail.length);
}

function truncate(array: unknown[], length: number): void {
  array.length = length;
}

function scan(name: string): Shortcut {
  const native = nativeOf(name);
  const returnsItem = name === "find" || name === "findLast";
  return (array, [visit, self], face) => {
    if (typeof visit !== "function") return native.call(face, visit);
    const found = native.call(array, (item: unknown, at: number) => {
      running?.reading(array.length, 1);
      return visit.call(self, faceOf(item, array), at, face);
    });
    if (name === "filter") return facesOf(found as unknown[], array);
    return returnsItem ? faceOf(found, array) : found;
  };
}

function search(name: string): Shortcut {
  const native = nativeOf(name);
  return (array, all) => native.apply(array, all.map(realOf));
}

function nativeOf(name: PropertyKey): Method {
  return Reflect.get(Array.prototype, name);
}
