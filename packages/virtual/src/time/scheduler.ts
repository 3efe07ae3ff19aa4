/** Virtual time: a queue of events whose order depends only on the inputs of the run. */

import { assert, shareClasses } from "@holdfast/raft";
import type { Timer } from "@holdfast/replica";
import type { Random } from "../random.ts";
import { EventQueue, TimedEvent } from "./event-queue.ts";
import { TraceHash } from "./trace-hash.ts";

export { TimedEvent } from "./event-queue.ts";

/**
 * Calls `step` repeatedly until it returns false, and rejects with what it throws. Before every
 * call, including the first, all promise jobs that are ready must have ended. This makes async code
 * depend only on the order of events. The host must provide it, because only the host can tell when
 * its promise jobs have ended.
 */
export type Pump = (step: () => boolean) => Promise<void>;

/** See {@link SchedulerError}. */
export type SchedulerErrorCode = "SIM_STALLED" | "SIM_BUDGET";

/**
 * A simulated run doesn't come to an end.
 * - `SIM_STALLED`: The run is waiting, but no event is left. Something never calls back.
 * - `SIM_BUDGET`: The run had more than `eventsMax` events. Something probably loops; if not, raise
 *   the limit.
 */
export class SchedulerError extends Error {
  readonly code: SchedulerErrorCode;

  constructor(code: SchedulerErrorCode, message: string) {
    super(message);
    this.name = "SchedulerError";
    this.code = code;
  }
}

shareClasses({ SchedulerError });

/**
 * All times are multiples of this, in ms: about a microsecond, and exact in binary. Otherwise
 * rounding could make a timer fire just before its time, again and again.
 */
const GRAIN_MS = 1 / 1024;

/**
 * Event numbers wrap around here, so that a number and the random word above it fit into a double.
 */
const NUMBERS = 2 ** 21;

class Call extends TimedEvent {
  #call: (() => void) | undefined;

  constructor(call: () => void) {
    super();
    this.#call = call;
  }

  override run(): void {
    const call = this.#call;
    this.#call = undefined;
    call?.();
  }

  override cancel(): void {
    this.#call = undefined;
    super.cancel();
  }
}

/** Options of {@link Scheduler}. */
export interface SchedulerOptions {
  /** Maximum number of events. Beyond it the run fails with `SIM_BUDGET`. */
  readonly eventsMax: number;
  /** Shuffles events of equal time. Default: they run in the order in which they were scheduled. */
  readonly shuffle?: Random | undefined;
  /** Called before each event. Lets several runs take turns in one thread. */
  readonly enter?: (() => void) | undefined;
}

type Outcome<T> = { readonly value: T } | { readonly error: unknown };

/** Runs events in order of their virtual time. */
export class Scheduler {
  /** Hash of the times of all events, and of everything else that was noted. */
  readonly trace: TraceHash = new TraceHash();
  readonly #eventsMax: number;
  readonly #shuffle: Random | undefined;
  readonly #enter: (() => void) | undefined;
  readonly #queue = new EventQueue();
  #now = 0;
  #inserted = 0;
  #ran = 0;

  constructor(options: SchedulerOptions) {
    this.#eventsMax = options.eventsMax;
    this.#shuffle = options.shuffle;
    this.#enter = options.enter;
  }

  /** Virtual time since the start, in ms. */
  get now(): number {
    return this.#now;
  }

  /** Number of events that have run. */
  get ran(): number {
    return this.#ran;
  }

  /** Number of events that are scheduled. */
  get waiting(): number {
    return this.#queue.size;
  }

  /** Calls `run` after `delayMs`. */
  after(delayMs: number, run: () => void): Timer {
    const call = new Call(run);
    this.schedule(call, delayMs);
    return call;
  }

  /**
   * Runs `event` after `delayMs`, or never if that is infinite. The event must not be
   * scheduled already.
   */
  schedule(event: TimedEvent, delayMs: number): void {
    assert(delayMs >= 0, "scheduler.schedule: negative delay");
    if (delayMs === Number.POSITIVE_INFINITY) return;
    const time = Math.ceil((this.#now + delayMs) / GRAIN_MS) * GRAIN_MS;
    const number = this.#inserted++;
    const shuffle = this.#shuffle;
    const order = shuffle === undefined ? number : shuffle.word() * NUMBERS + (number % NUMBERS);
    this.#queue.add(event, time, order);
  }

  /**
   * Starts `main` and runs events until its promise settles. Events that are left then never run.
   */
  async run<T>(main: () => Promise<T>, pump: Pump): Promise<T> {
    const held: { outcome?: Outcome<T> } = {};
    main().then(
      (value) => {
        held.outcome = { value };
      },
      (error: unknown) => {
        held.outcome = { error };
      },
    );
    await pump(() => held.outcome === undefined && this.#runNext());
    assert(held.outcome !== undefined, "scheduler.run: pump ended early");
    if ("error" in held.outcome) throw held.outcome.error;
    return held.outcome.value;
  }

  #runNext(): true {
    if (this.step(Number.POSITIVE_INFINITY)) return true;
    throw new SchedulerError(
      "SIM_STALLED",
      `No event left at ${this.#now} ms, but the run has not ended`,
    );
  }

  /** Runs the next event, for a pump of the caller's. False if there is none up to time `until`. */
  step(until: number): boolean {
    const event = this.#queue.take(until);
    if (event === undefined) return false;
    if (++this.#ran > this.#eventsMax) {
      throw new SchedulerError(
        "SIM_BUDGET",
        `More than ${this.#eventsMax} events by ${this.#now} ms`,
      );
    }
    assert(event.time >= this.#now, "scheduler: time goes back");
    this.#now = event.time;
    this.trace.note(event.time);
    this.#enter?.();
    event.run();
    return true;
  }
}
