/**
 * Long work as a generator that yields after each step, so that `Turns.finish` can let other events
 * in between. Steps are counted, not timed, so they are the same in each run of a simulation.
 */

export type Steps<T = void> = Generator<void, T>;

/** Items that are handled in one step. That takes a few ms. */
export const STEP_ITEMS = 1000;
/** Moving an item is so much cheaper than handling it. */
const MOVE_COST = 0.05;

/** Counts work, and says when a step is full. */
export class Meter {
  #cost = 0;

  /** True if the caller should yield now. A small item costs 1. */
  isFullAfter(cost: number): boolean {
    this.#cost += cost;
    if (this.#cost < STEP_ITEMS) return false;
    this.#cost = 0;
    return true;
  }
}

/** A stable merge sort. */
export function* sortInSteps<T extends object>(
  items: readonly T[],
  compare: (a: T, b: T) => number,
  meter: Meter,
): Steps<T[]> {
  if (items.length <= STEP_ITEMS) {
    if (meter.isFullAfter(4 * MOVE_COST * items.length)) yield;
    return items.toSorted(compare);
  }
  const middle = items.length >>> 1;
  const left = yield* sortInSteps(items.slice(0, middle), compare, meter);
  const right = yield* sortInSteps(items.slice(middle), compare, meter);
  const all: T[] = [];
  let taken = 0;
  for (const item of left) {
    for (let next = right[taken]; next && compare(next, item) < 0; next = right[++taken]) {
      all.push(next);
      if (meter.isFullAfter(MOVE_COST)) yield;
    }
    all.push(item);
    if (meter.isFullAfter(MOVE_COST)) yield;
  }
  return all.concat(right.slice(taken));
}
