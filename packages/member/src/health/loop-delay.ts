/**
 * Measures for how long this member's event loop keeps its work waiting. A member shares the loop
 * with its application, so that is the usual way in which it becomes slow without failing.
 *
 * The measure is the median lateness of a timer in the last few seconds. An application that works
 * in steps of 200 ms makes it about 100 ms. If repeated pauses cost a call more than that median,
 * their cost is the measure.
 */

import { Pauses } from "./pauses.ts";
import { RecentDelay } from "./recent-delay.ts";

/** From this delay on, other members are better leaders. Windows' timers can be 15 ms late. */
export const NOTICEABLE_MS = 16;
/** From this delay on, a member is slow, until its delay is no longer noticeable. */
const SLOW_MS = 24;
/** The longest timer after a pause. */
const WATCHFUL_MS = 200;
/** Multiples of the golden ratio spread evenly, and never repeat. */
const PHASE_STEP = 0.618;

export class LoopDelay extends RecentDelay {
  readonly #pauses = new Pauses();
  #phase = 0;

  constructor() {
    super(NOTICEABLE_MS, SLOW_MS);
  }

  override note(delayMs: number, dueAt: number, now: number): void {
    super.note(delayMs, dueAt, now, this.#pauses.note(delayMs, dueAt, now));
  }

  /** The predicate of a sentence about this member; undefined unless it is slow. */
  get warning(): string | undefined {
    if (this.slowSince === undefined) return undefined;
    return `is slow, because its event loop keeps timers waiting for about ${Math.round(this.typicalMs)} ms`;
  }

  /** A delay near `ms`. With a fixed one, the timer could always be due between two steps. */
  vary(ms: number): number {
    this.#phase = (this.#phase + PHASE_STEP) % 1;
    // A long timer would miss most of the pauses that follow the first one.
    if (this.#pauses.isExpected && ms > WATCHFUL_MS) return Math.ceil(WATCHFUL_MS * this.#phase);
    return Math.round(ms * (0.8 + 0.4 * this.#phase));
  }
}
