/**
 * The `Clock` port of one process, with an offset, drift, jumps, and timers that fire slightly
 * early or late. Timers wait while the process is paused, and never fire once it is dead.
 */

import { assert } from "@holdfast/raft";
import type { Clock, Timer } from "@holdfast/replica";
import type { Random } from "../random.ts";
import { TimedEvent } from "./event-queue.ts";
import type { Process } from "./process.ts";
import type { Scheduler } from "./scheduler.ts";

/** The error of a node's clock. */
export interface ClockSkew {
  /** What the clock shows at the start of the run, in ms. */
  readonly offsetMs: number;
  /** How much too fast the clock runs, in parts per million. Negative: too slow. */
  readonly driftPpm: number;
}

/** Options of {@link NodeClock}. */
export interface NodeClockOptions {
  readonly scheduler: Scheduler;
  /** The process that owns the clock. */
  readonly process: Process;
  /** Decides how early or late timers fire. */
  readonly random: Random;
  /** Default: no error. */
  readonly skew?: ClockSkew | undefined;
  /** Maximum time by which timers fire early or late, in ms of the node. At most 1. Default 1. */
  readonly slackMs?: number | undefined;
}

/** Share of timers that fire early, in eighths. */
const EARLY_EIGHTHS = 2;
/**
 * Timers with a shorter delay never fire early. Otherwise code that waits for the rest of a delay
 * would spin.
 */
const EARLY_DELAY_MS_MIN = 2;
/** The node's time is a sum of fractions, so a timer is due when it is this close. */
const ROUNDING_MS = 1e-6;

/** The `Clock` port of one process, with an offset, drift, jumps and inexact timers. */
export class NodeClock implements Clock {
  readonly #scheduler: Scheduler;
  readonly #process: Process;
  readonly #random: Random;
  readonly #slackMs: number;
  /**
   * The node's time at the scheduler's time `#since`. It advances by `#rate` per ms of
   * the scheduler.
   */
  #base: number;
  #since: number;
  #rate = 1;
  /** All timers that may still fire, in no order. */
  readonly #timers: NodeTimer[] = [];
  readonly #soon: (() => void)[] = [];
  readonly #nextSoon = (): void => {
    this.#soon.shift()?.();
  };

  constructor(options: NodeClockOptions) {
    const { offsetMs, driftPpm } = options.skew ?? { offsetMs: 0, driftPpm: 0 };
    const slackMs = options.slackMs ?? 1;
    assert(slackMs >= 0 && slackMs <= 1, "nodeClock: slack");
    this.#scheduler = options.scheduler;
    this.#process = options.process;
    this.#random = options.random;
    this.#slackMs = slackMs;
    this.#since = options.scheduler.now;
    this.#base = this.#since + offsetMs;
    this.drift(driftPpm);
  }

  now(): number {
    return this.#base + (this.#process.now - this.#since) * this.#rate;
  }

  setTimer(delayMs: number, run: () => void): Timer {
    const fireAt = this.now() + Math.max(0, delayMs) + this.#slack(delayMs);
    const timer = new NodeTimer(this, fireAt, run, this.#timers.length);
    this.#timers.push(timer);
    this.#scheduler.schedule(timer, this.#until(fireAt));
    return timer;
  }

  soon(run: () => void): void {
    this.#soon.push(run);
    this.#scheduler.schedule(new Soon(this.#process, this.#nextSoon), 0);
  }

  /** Number of timers that may still fire. */
  get timers(): number {
    return this.#timers.length;
  }

  /** Moves the clock forward. Timers that it passes fire now. */
  jump(aheadMs: number): void {
    assert(aheadMs >= 0, "nodeClock.jump: back");
    this.#rebase();
    this.#base += aheadMs;
    this.#wake();
  }

  /** Changes how much too fast the clock runs, in parts per million. Negative: too slow. */
  drift(ppm: number): void {
    assert(ppm > -1e6, "nodeClock.drift: clock would stop");
    this.#rebase();
    this.#rate = 1 + ppm / 1e6;
    this.#wake();
  }

  /**
   * Called when the event of a timer runs. Fires the timer, unless the clock has changed or the
   * process is paused: then it waits again.
   */
  due(timer: NodeTimer): void {
    if (!this.#process.isAlive || !timer.isSet) return;
    const restMs = timer.fireAt - this.now();
    if (restMs > ROUNDING_MS) {
      if (timer.queue === undefined) this.#scheduler.schedule(timer, this.#until(timer.fireAt));
      else this.#checkSooner(timer);
    } else if (this.#process.isQueueing) {
      this.#process.deliver("timer", () => timer.fire());
    } else {
      timer.fire();
    }
  }

  /** Removes a timer that has fired or was cancelled. */
  forget(timer: NodeTimer): void {
    const last = this.#timers.pop();
    if (last === undefined || last === timer) return;
    this.#timers[timer.place] = last;
    last.place = timer.place;
  }

  #rebase(): void {
    const { now } = this.#scheduler;
    this.#base += (now - this.#since) * this.#rate;
    this.#since = now;
  }

  /**
   * After a change of the clock, checks each timer when it is due now. A timer that is checked too
   * early waits for the rest.
   */
  #wake(): void {
    for (const timer of this.#timers) this.#checkSooner(timer);
  }

  #checkSooner(timer: NodeTimer): void {
    if (timer.fireAt === Number.POSITIVE_INFINITY) return;
    const delayMs = this.#until(timer.fireAt);
    if (this.#scheduler.now + delayMs < timer.time) {
      this.#scheduler.after(delayMs, () => this.due(timer));
    }
  }

  #until(fireAt: number): number {
    return Math.max(0, (fireAt - this.now()) / this.#rate);
  }

  #slack(delayMs: number): number {
    if (this.#slackMs === 0) return 0;
    const word = this.#random.word();
    const slackMs = (this.#slackMs * (word >>> 3)) / 2 ** 29;
    return (word & 7) < EARLY_EIGHTHS && delayMs >= EARLY_DELAY_MS_MIN ? -slackMs : slackMs;
  }
}

class NodeTimer extends TimedEvent {
  /** In the time of the node. */
  readonly fireAt: number;
  /** Position in the clock's list. */
  place: number;
  readonly #clock: NodeClock;
  #call: (() => void) | undefined;

  constructor(clock: NodeClock, fireAt: number, call: () => void, place: number) {
    super();
    this.#clock = clock;
    this.fireAt = fireAt;
    this.#call = call;
    this.place = place;
  }

  get isSet(): boolean {
    return this.#call !== undefined;
  }

  override run(): void {
    this.#clock.due(this);
  }

  fire(): void {
    const call = this.#end();
    call?.();
  }

  override cancel(): void {
    this.#end();
  }

  #end(): (() => void) | undefined {
    const call = this.#call;
    if (call === undefined) return undefined;
    this.#call = undefined;
    this.#clock.forget(this);
    super.cancel();
    return call;
  }
}

/**
 * Runs the oldest call passed to `soon`, so that calls keep their order even if events
 * are shuffled.
 */
class Soon extends TimedEvent {
  readonly #process: Process;
  readonly #next: () => void;

  constructor(owner: Process, next: () => void) {
    super();
    this.#process = owner;
    this.#next = next;
  }

  override run(): void {
    this.#process.deliver("soon", this.#next);
  }
}
