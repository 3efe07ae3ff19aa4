/**
 * Measures for how long this member's event loop keeps its work waiting. A member shares the loop
 * with its application, so that is the usual way in which it becomes slow without failing.
 *
 * The measure is the median lateness of a timer in the last few seconds. A single long pause hardly
 * changes a median. An application that works in steps of 200 ms makes it about 100 ms.
 */

/** From this delay on, other members are better leaders. Windows' timers can be 15 ms late. */
export const NOTICEABLE_MS = 16;
/** From this delay on, a member is slow, until its delay is no longer noticeable. */
const SLOW_MS = 24;
const SAMPLES = 11;
const SAMPLE_GAP_MS_MIN = 250;
/** Multiples of the golden ratio spread evenly, and never repeat. */
const PHASE_STEP = 0.618;

export class LoopDelay {
  medianMs = 0;
  /** Undefined unless the process is slow. */
  slowSince: number | undefined;
  readonly #samples: number[] = Array.from({ length: SAMPLES }, () => 0);
  #sampledAt = Number.NEGATIVE_INFINITY;
  #phase = 0;

  /** The predicate of a sentence about this member; undefined unless it is slow. */
  get warning(): string | undefined {
    if (this.slowSince === undefined) return undefined;
    return `is slow, because its event loop keeps timers waiting for about ${Math.round(this.medianMs)} ms`;
  }

  /** A delay near `ms`. With a fixed one, the timer could always be due between two steps. */
  vary(ms: number): number {
    this.#phase = (this.#phase + PHASE_STEP) % 1;
    return Math.round(ms * (0.8 + 0.4 * this.#phase));
  }

  /** A timer that was due at `dueAt` has run. */
  note(dueAt: number, now: number): void {
    if (dueAt - this.#sampledAt < SAMPLE_GAP_MS_MIN) return;
    this.#sampledAt = now;
    this.#samples.shift();
    this.#samples.push(now - dueAt);
    this.medianMs = this.#samples.toSorted((a, b) => a - b)[SAMPLES >> 1] ?? 0;
    if (this.medianMs >= SLOW_MS) this.slowSince ??= now;
    else if (this.medianMs < NOTICEABLE_MS) this.slowSince = undefined;
  }
}
