/** Sorts many keys without stopping the process for long. */

import { compareBytes } from "../key-range.ts";
import type { KeySpace } from "../storage/key-space.ts";

/** Keys that are sorted or merged at a time. It takes a few ms. */
const PART = 1024;

type Compare = (a: number, b: number) => number;

/** Returns the versions in the order of their keys. Pauses with each `yield`. */
export function* sortedByKey(
  { versions }: KeySpace,
  unsorted: readonly number[],
): Generator<undefined, Int32Array> {
  const compare: Compare = (a, b) => compareBytes(versions.key(a), versions.key(b));
  let runs: Int32Array[] = [];
  for (let from = 0; from < unsorted.length; from += PART) {
    if (from > 0) yield;
    runs.push(Int32Array.from(unsorted.slice(from, from + PART)).sort(compare));
  }
  while (runs.length > 1) {
    const merged: Int32Array[] = [];
    for (let at = 0; at < runs.length; at += 2) {
      const [a, b] = runs.slice(at, at + 2) as [Int32Array, Int32Array?];
      merged.push(b === undefined ? a : yield* merge(a, b, compare));
    }
    runs = merged;
  }
  return runs[0] ?? new Int32Array(0);
}

function* merge(a: Int32Array, b: Int32Array, compare: Compare): Generator<undefined, Int32Array> {
  const merged = new Int32Array(a.length + b.length);
  let [atA, atB] = [0, 0];
  while (atA < a.length && atB < b.length) {
    const isFirst = compare(a[atA] as number, b[atB] as number) <= 0;
    merged[atA + atB] = (isFirst ? a[atA] : b[atB]) as number;
    if (isFirst) atA++;
    else atB++;
    if ((atA + atB) % PART === 0) yield;
  }
  const rest = atA < a.length ? a.subarray(atA) : b.subarray(atB);
  merged.set(rest, atA + atB);
  return merged;
}
