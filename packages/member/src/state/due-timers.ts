/**
 * Runs the timers that are due at an entry. There may be thousands, so other work gets turns
 * between them, while the next entry waits. Each timer is a whole command of a committed entry, so
 * queries may see the state in between. It belongs to no index, so it is never saved or recorded.
 */

import type { Clock } from "@holdfast/replica";
import type { AnswerRecord } from "../consistency/answer-record.ts";

/** Other work gets a turn after this time, or after this many timers. */
const TURN_MS = 20;
const TURN_TIMERS = 1000;

/** Yields after each timer. */
type Timers = Iterator<void, void>;

export class DueTimers {
  /** Resolves when no entry is in the middle of its timers. */
  ended: Promise<unknown> = Promise.resolve();
  readonly #clock: Clock;
  readonly #record: AnswerRecord;
  readonly #onChange: () => void;

  constructor(clock: Clock, record: AnswerRecord, onChange: () => void) {
    this.#clock = clock;
    this.#record = record;
    this.#onChange = onChange;
  }

  /** Returns the result of `finish`, which does the rest of the entry. */
  run<T>(timers: Timers, finish: () => T): T | Promise<T> {
    // The callers of earlier entries get their results during the first pause.
    this.#record.flush();
    if (this.#runSome(timers)) return finish();
    this.#record.isInEntry = true;
    const rest = this.#runRest(timers, finish);
    this.ended = rest.catch(() => {});
    return rest;
  }

  async #runRest<T>(timers: Timers, finish: () => T): Promise<T> {
    do {
      await new Promise<void>((resolve) => this.#clock.soon(resolve));
      this.#onChange();
    } while (!this.#runSome(timers));
    this.#record.isInEntry = false;
    return finish();
  }

  /** Returns whether all have run. */
  #runSome(timers: Timers): boolean {
    const endsAt = this.#clock.now() + TURN_MS;
    for (let count = 0; count < TURN_TIMERS && this.#clock.now() < endsAt; count++) {
      if (timers.next().done) return true;
      // The next timer, or the command of the entry, may change a watched answer back.
      this.#onChange();
    }
    return false;
  }
}
