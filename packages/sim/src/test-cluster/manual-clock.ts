/** A clock that stands still until it is moved. What is due runs by itself. */

import type { Clock, Timer } from "@holdfast/replica";
import { hostPump, Scheduler } from "@holdfast/virtual";
import { contexts } from "./host-controller.ts";

export class ManualClock implements Clock {
  readonly #scheduler = new Scheduler({ eventsMax: Number.POSITIVE_INFINITY });
  /** Each runs when nothing else is due. */
  readonly #last = new Set<() => void>();
  /** Events run up to this time, in ms. */
  #until = 0;
  /** The number of calls of `during` that haven't ended. */
  #runs = 0;
  /** Undefined while nothing is due. */
  #pumping: Promise<void> | undefined;

  now(): number {
    return this.#scheduler.now;
  }

  /** Times are whole ms like log time, so that what is due at the end of `advance` has happened. */
  setTimer(delayMs: number, run: () => void): Timer {
    void this.#pump();
    return this.#scheduler.after(Math.max(0, Math.ceil(delayMs)), run);
  }

  soon(run: () => void): void {
    this.setTimer(0, run);
  }

  /** See `Platform.whenSettled`. */
  whenSettled(run: () => void): Timer {
    void this.#pump();
    this.#last.add(run);
    return { cancel: () => void this.#last.delete(run) };
  }

  /** Resolves when the time has passed, and nothing is due any more. */
  advance(ms: number): Promise<void> {
    this.#until = Math.max(this.#until, this.now()) + Math.ceil(ms);
    this.#scheduler.after(this.#until - this.now(), () => {});
    return this.#pump();
  }

  /** Lets time pass whenever nothing else can happen, until `work` has ended. */
  async during<T>(work: Promise<T>): Promise<T> {
    this.#runs++;
    void this.#pump();
    try {
      return await work;
    } finally {
      this.#runs--;
    }
  }

  #step(until: number): boolean {
    const [last] = this.#last;
    if (last === undefined) return this.#scheduler.step(until);
    if (this.#scheduler.step(this.now())) return true;
    this.#last.delete(last);
    last();
    return true;
  }

  #pump(): Promise<void> {
    this.#pumping ??= hostPump(() => {
      const until = this.#runs > 0 ? Number.POSITIVE_INFINITY : Math.max(this.#until, this.now());
      let hasRun = false;
      try {
        // All tests share the pump, which has the context of whichever call has started it.
        hasRun = contexts.detach(() => this.#step(until));
      } finally {
        if (!hasRun) this.#pumping = undefined;
      }
      return hasRun;
    });
    return this.#pumping;
  }
}
