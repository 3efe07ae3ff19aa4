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

const KEY_BYTES_MAX = 2 ** 30 - 1;

type Range = readonly [from: number, to: number, depth: number];

/** Returns the numbers from 0 to `count - 1`, in the order of their keys, which all differ. */
export function* sortKeyNumbers(
  count: number,
  placeOf: (keyNumber: number) => Place,
): Generator<undefined, Int32Array> {
  assert(count <= NUMBERS, "sort: too many keys");
  // The items are numbers, so the platform's sort does the work.
  const items = new Float64Array(count);
  const keys = new SortedKeys(items);
  for (let at = 0; at < count; at += PART) {
    keys.locate(at, Math.min(at + PART, count), placeOf);
    yield;
  }
  const ranges: Range[] = count > 1 ? [[0, count, 0]] : [];
  let reads = 0;
  for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
    const [from, to, depth] = range;
    let common = KEY_BYTES_MAX;
    for (let at = from + 1; at < to && common > depth; at += PART) {
      common = keys.commonBytes(at, Math.min(at + PART, to), depth, common);
      if (at + PART < to) yield;
    }
    for (let at = from; at < to; at += PART) {
      const end = Math.min(at + PART, to);
      keys.setDigits(at, end, common);
      reads += end - at;
      if (reads < PART) continue;
      reads = 0;
      yield;
    }
    items.subarray(from, to).sort();
    addTies(ranges, items, [from, to, common + DIGITS]);
  }
  // The conversion keeps the lowest 32 bits, which have the number of the key.
  return new Int32Array(items).map((item) => item & (NUMBERS - 1));
}

/** The loops over the keys. They are outside of the generator, which V8 is slow to optimize. */
class SortedKeys {
  readonly #items: Float64Array;
  /** Three numbers for each key: that of its view, its start, and its length. */
  readonly #places: Int32Array;
  readonly #views: DataView[] = [];

  constructor(items: Float64Array) {
    this.#items = items;
    this.#places = new Int32Array(3 * items.length);
  }

  locate(from: number, to: number, placeOf: (keyNumber: number) => Place): void {
    for (let at = from; at < to; at++) {
      const { view, start, keyLength } = placeOf(at);
      if (this.#views.at(-1) !== view) this.#views.push(view);
      this.#places[3 * at] = this.#views.length - 1;
      this.#places[3 * at + 1] = start;
      this.#places[3 * at + 2] = keyLength;
      this.#items[at] = at;
    }
  }

  /**
   * The length of the prefix that these items share with the one before them, at most `max`. The
   * first `known` bytes are equal.
   */
  commonBytes(from: number, to: number, known: number, max: number): number {
    const places = this.#places;
    const first = 3 * numberAt(this.#items, from - 1);
    const firstView = this.#views[places[first] as number] as DataView;
    const firstStart = places[first + 1] as number;
    let common = Math.min(max, places[first + 2] as number);
    for (let item = from; item < to && common > known; item++) {
      const place = 3 * numberAt(this.#items, item);
      const view = this.#views[places[place] as number] as DataView;
      const start = places[place + 1] as number;
      const end = Math.min(common, places[place + 2] as number);
      let at = known;
      while (at + 4 <= end && view.getInt32(start + at) === firstView.getInt32(firstStart + at))
        at += 4;
      while (at < end && view.getUint8(start + at) === firstView.getUint8(firstStart + at)) at++;
      common = at;
    }
    return common;
  }

  setDigits(from: number, to: number, depth: number): void {
    const places = this.#places;
    for (let item = from; item < to; item++) {
      const keyNumber = numberAt(this.#items, item);
      const view = this.#views[places[3 * keyNumber] as number] as DataView;
      const start = places[3 * keyNumber + 1] as number;
      const length = places[3 * keyNumber + 2] as number;
      let digits = 0;
      for (let at = depth; at < depth + DIGITS; at++) {
        digits = digits * RADIX + (at < length ? view.getUint8(start + at) + 1 : 0);
      }
      this.#items[item] = digits * NUMBERS + keyNumber;
    }
  }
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
