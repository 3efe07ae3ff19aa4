/**
 * The pauses between the attempts of something that keeps failing: exponential backoff with jitter.
 * Every retry that Holdfast makes by itself takes its pause from here, so that a cluster that is
 * slow gets less to do, and callers that have failed together don't return together.
 */

import { seedWord } from "@holdfast/raft";
import type { Clock } from "./ports.ts";

type Time = Pick<Clock, "now">;

/** The last random number that was drawn with each clock. */
const words = new WeakMap<Time, number>();

/** Counts the failures in a row, and gives the pause of `backoffMs` after each. */
export class Backoff {
  readonly #clock: Time;
  readonly #firstMs: number;
  readonly #maxMs: number;
  #failures = 0;

  constructor(clock: Time, firstMs: number, maxMs: number) {
    this.#clock = clock;
    this.#firstMs = firstMs;
    this.#maxMs = maxMs;
  }

  /** The length of the next pause, in ms. */
  next(): number {
    return backoffMs(this.#clock, this.#firstMs, this.#maxMs, ++this.#failures);
  }

  /** An attempt has succeeded, so the next pause is a first one again. */
  reset(): void {
    this.#failures = 0;
  }
}

/**
 * The pause after this many failures in a row, in whole ms. The first lasts one to two times
 * `firstMs`. That range doubles with each failure, until it is from half of `maxMs` to `maxMs`.
 */
export function backoffMs(clock: Time, firstMs: number, maxMs: number, failures: number): number {
  return pauseInRange(drawFraction(clock), firstMs, maxMs, failures);
}

/** Like `backoffMs`, with the jitter given: from 0 for the shortest pause to 1 for the longest. */
export function pauseInRange(
  jitter: number,
  firstMs: number,
  maxMs: number,
  failures: number,
): number {
  // The limit on the exponent keeps 0 from being multiplied by Infinity.
  const longestMs = Math.min(firstMs * 2 ** Math.min(failures, 64), maxMs);
  return Math.round((longestMs * (1 + jitter)) / 2);
}

/**
 * A number from 0 to 1, exclusive, seeded by the clock. Real processes differ in their
 * microseconds, while a simulation shows the same times in each run of a seed, and so replays.
 */
function drawFraction(clock: Time): number {
  const word = seedWord(clock.now() * 1000, words.get(clock) ?? 0);
  words.set(clock, word);
  return word / 2 ** 32;
}
