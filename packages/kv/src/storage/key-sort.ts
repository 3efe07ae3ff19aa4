/**
 * Sorts many keys by their bytes, three at a time. Each key is read a few times, where a sort by
 * comparisons would miss the processor's cache in each of its twenty rounds.
 */

import { assert } from "../assert.ts";
import type { Place } from "./slabs.ts";

const DIGITS = 3;
/** A digit is a byte plus 1, or 0 after the end of the key. */
const RADIX = 257;
/** An item has the number of its key below this, and the digits above. Both fit into 53 bits. */
const NUMBERS = 2 ** 28;
/** Keys that are read between two pauses. */
const PART = 4096;

type Range = readonly [from: number, to: number, depth: number];

/** Returns the numbers from 0 to `count - 1`, in the order of their keys, which all differ. */
export function* sortKeyNumbers(
  count: number,
  placeOf: (keyNumber: number) => Place,
): Generator<undefined, Float64Array> {
  assert(count <= NUMBERS, "sort: too many keys");
  // The items are numbers, so the platform's sort does the work.
  const items = new Float64Array(count);
  for (let at = 0; at < count; at++) items[at] = at;
  const ranges: Range[] = count > 1 ? [[0, count, 0]] : [];
  let reads = 0;
  for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
    const [from, to, depth] = range;
    const first = placeOf(numberAt(items, from));
    let common = first.keyLength;
    for (let at = from + 1; at < to && common > depth; at++) {
      common = commonBytes(first, placeOf(numberAt(items, at)), depth, common);
      if (++reads % PART === 0) yield;
    }
    for (let at = from; at < to; at++) {
      const keyNumber = numberAt(items, at);
      items[at] = digitsAt(placeOf(keyNumber), common) * NUMBERS + keyNumber;
      if (++reads % PART === 0) yield;
    }
    items.subarray(from, to).sort();
    addTies(ranges, items, [from, to, common + DIGITS]);
  }
  for (let at = 0; at < count; at++) items[at] = numberAt(items, at);
  return items;
}

function numberAt(items: Float64Array, at: number): number {
  return (items[at] as number) & (NUMBERS - 1);
}

/** Adds the runs of items with equal digits. */
function addTies(ranges: Range[], items: Float64Array, [from, to, depth]: Range): void {
  for (let start = from, end = from + 1; start < to; start = end++) {
    const limit = (items[start] as number) - numberAt(items, start) + NUMBERS;
    while (end < to && (items[end] as number) < limit) end++;
    if (end - start > 1) ranges.push([start, end, depth]);
  }
}

/** The length of the common prefix, at most `max`. The first `known` bytes are equal. */
function commonBytes(one: Place, other: Place, known: number, max: number): number {
  const end = Math.min(max, other.keyLength);
  let at = known;
  while (at < end && one.view.getUint8(one.start + at) === other.view.getUint8(other.start + at)) {
    at++;
  }
  return at;
}

function digitsAt({ view, start, keyLength }: Place, depth: number): number {
  let digits = 0;
  for (let at = depth; at < depth + DIGITS; at++) {
    digits = digits * RADIX + (at < keyLength ? view.getUint8(start + at) + 1 : 0);
  }
  return digits;
}
