/** The writes of the made-up cluster's test: eight clients that each wait for their response. */

import type { TestSecond } from "@holdfast/server";

const CLIENTS = 8;
const SECONDS_MAX = 90;

export class FakeWrites {
  perSecond = 40;
  acknowledged = 0;
  readonly #times = new Map<number, number[]>();
  #due = 0;
  #waiting: number[] = [];
  #seed = 7;

  /** Lets `ms` pass until `now`. Returns the writes that were committed, if anyone leads. */
  step(now: number, ms: number, isLed: boolean): number {
    const second = Math.floor(now / 1000);
    const times = this.#times.get(second) ?? [];
    this.#times.set(second, times);
    this.#due += (this.perSecond * (0.8 + 0.4 * this.#random()) * ms) / 1000;
    for (; this.#due >= 1; this.#due -= 1) {
      if (this.#waiting.length < CLIENTS) this.#waiting.push(now);
    }
    if (!isLed) return 0;
    for (const asked of this.#waiting) {
      times.push(now - asked + 2.1 - 1.6 * Math.log(1 - this.#random()));
    }
    const committed = this.#waiting.length;
    this.acknowledged += committed;
    this.#waiting = [];
    return committed;
  }

  /** The complete seconds before `now`. */
  seconds(now: number): readonly TestSecond[] {
    return [...this.#times]
      .filter(([second]) => second < Math.floor(now / 1000))
      .slice(-SECONDS_MAX)
      .map(([second, times]) => {
        const sorted = times.toSorted((a, b) => a - b);
        const at = (share: number): number | null =>
          sorted[Math.floor(sorted.length * share)] ?? null;
        return { second, count: times.length, halfMs: at(0.5), mostMs: at(0.99) };
      });
  }

  #random(): number {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647;
    return this.#seed / 2_147_483_647;
  }
}
