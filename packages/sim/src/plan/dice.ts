/** Random choices for drawing plans. None uses a logarithm, as engines differ in its last bit. */

import { assert } from "@holdfast/raft";
import type { Random } from "@holdfast/virtual";

/** A random stream with ways to choose from it. */
export class Dice {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** An independent stream for one purpose. */
  fork(name: string | number): Dice {
    return new Dice(this.#random.fork(name));
  }

  /** True with a probability of `percent` %. */
  chance(percent: number): boolean {
    return this.#random.fraction() * 100 < percent;
  }

  /** An integer from `low` to `high`, both included. */
  between(low: number, high: number): number {
    return low + this.#random.below(high - low + 1);
  }

  /**
   * A number from `low` (above 0) to `high`. Each doubling is equally likely, so small numbers are
   * as frequent as large ones.
   */
  spread(low: number, high: number): number {
    if (high <= low) return low;
    let octaves = 1;
    for (let top = low * 2; top < high; top *= 2) octaves++;
    const from = low * 2 ** this.#random.below(octaves);
    return from + this.#random.fraction() * (Math.min(from * 2, high) - from);
  }

  /** Like `spread`, but an integer. */
  spreadWhole(low: number, high: number): number {
    return Math.round(this.spread(low, high));
  }

  /** Like `spread`, rounded to whole ms, or to hundredths below 20 ms. */
  spreadMs(low: number, high: number): number {
    return readable(this.spread(low, high));
  }

  pick<T>(list: readonly T[]): T {
    assert(list.length > 0, "dice.pick: nothing to pick from");
    return list[this.#random.below(list.length)] as T;
  }

  /** Each value is as likely as its weight says. */
  weighted<T>(choices: readonly (readonly [weight: number, value: T])[]): T {
    let sum = 0;
    for (const [weight] of choices) sum += weight;
    let left = this.#random.fraction() * sum;
    for (const [weight, value] of choices) {
      if (left < weight) return value;
      left -= weight;
    }
    const last = choices.at(-1);
    assert(last !== undefined, "dice.weighted: nothing to choose from");
    return last[1];
  }

  shuffled<T>(list: readonly T[]): T[] {
    const left = [...list];
    const out: T[] = [];
    while (left.length > 0) out.push(...left.splice(this.#random.below(left.length), 1));
    return out;
  }

  /** `count` random elements, in the order of the list. */
  some<T>(list: readonly T[], count: number): T[] {
    const places = this.shuffled([...list.keys()]).slice(0, count);
    return places.sort((a, b) => a - b).map((place) => list[place] as T);
  }
}

/** Rounds to whole ms, or to hundredths below 20 ms; never 0. */
export function readable(ms: number): number {
  return ms >= 20 ? Math.round(ms) : Math.max(0.01, Math.round(ms * 100) / 100);
}
