/**
 * What is drawn follows what is known: one view later, at an even speed. So a server that falls
 * behind is seen moving.
 */

interface Movement {
  readonly from: number;
  readonly to: number;
  readonly since: number;
}

/** Time between two views. */
const VIEW_MS = 200;

export class Glides {
  readonly #movements = new Map<string, Movement>();
  readonly #isStill: () => boolean;

  /** `isStill` says whether the user asked for reduced motion. */
  constructor(isStill: () => boolean) {
    this.#isStill = isStill;
  }

  /** Sets where the value is to be after the next view. The first value is taken at once. */
  aim(name: string, to: number, now: number): void {
    const from = this.#movements.has(name) && !this.#isStill() ? this.at(name, now) : to;
    this.#movements.set(name, { from, to, since: now });
  }

  at(name: string, now: number): number {
    const movement = this.#movements.get(name);
    if (movement === undefined) return 0;
    const { from, to, since } = movement;
    return from + (to - from) * Math.min(1, Math.max(0, now - since) / VIEW_MS);
  }
}
