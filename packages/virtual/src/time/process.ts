/**
 * The life of one node process. While it is paused, everything it is to receive is queued. Once it
 * is dead it receives nothing: its promises stay pending and its timers never fire.
 */

import { assert } from "@holdfast/raft";
import type { Scheduler } from "./scheduler.ts";

/**
 * The kinds of calls into a process. After a pause, Node first runs timers that are due, then I/O
 * callbacks, then what was passed to `soon`.
 */
export type Caller = "timer" | "io" | "soon";

const NEXT_PHASE: Readonly<Record<Caller, Caller>> = { timer: "io", io: "soon", soon: "timer" };

type QueuedCalls = Record<Caller, (() => void)[]>;

/** The life of one node process. A paused process receives everything later, a dead one nothing. */
export class Process {
  readonly #scheduler: Scheduler;
  #isAlive = true;
  #isPaused = false;
  #isCatchingUp = false;
  #queued: QueuedCalls = emptyQueues();
  /** The scheduler's time at which the CPU time that was spent has passed. */
  #busyUntil = 0;
  /** The phase of the event loop, and the calls that are left in it. Undefined before `spend`. */
  #loop: { phase: Caller; left: number } | undefined;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** @internal The scheduler's time, and the CPU time that the current call has spent. */
  get now(): number {
    return Math.max(this.#scheduler.now, this.#busyUntil);
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Whether calls are queued: during a pause, and until everything queued has run. */
  get isQueueing(): boolean {
    return this.#isPaused || this.#isCatchingUp;
  }

  /** @internal Whether calls are queued only because it spends CPU time, and all get their turn. */
  get isBusy(): boolean {
    return this.#loop !== undefined && this.#isCatchingUp && !this.#isPaused;
  }

  /** Number of queued calls. */
  get queuedCalls(): number {
    return this.#queued.timer.length + this.#queued.io.length + this.#queued.soon.length;
  }

  /** Runs `run` in this process: now, after the pause, or never if the process dies before. */
  deliver(caller: Caller, run: () => void): void {
    if (!this.#isAlive) return;
    if (this.isQueueing) this.#queued[caller].push(run);
    else run();
  }

  /** @internal The current call takes this much CPU time, so later ones are queued meanwhile. */
  spend(ms: number): void {
    if (ms === 0) return;
    this.#busyUntil = this.now + ms;
    this.#loop ??= { phase: "soon", left: 0 };
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    this.#scheduler.after(0, () => this.#catchUp());
  }

  /** Queues all calls until `resume`. */
  pause(): void {
    assert(this.#isAlive, "process: paused when dead");
    this.#isPaused = true;
  }

  /** Runs everything that was queued, one event each, before any new call. */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    if (this.queuedCalls === 0 || this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    this.#scheduler.after(0, () => this.#catchUp());
  }

  /**
   * Each event schedules the next one, so the order holds even if events of equal time
   * are shuffled.
   */
  #catchUp(): void {
    if (this.#isPaused) {
      this.#isCatchingUp = false;
      return;
    }
    if (this.#busyUntil > this.#scheduler.now) {
      this.#scheduler.after(this.#busyUntil - this.#scheduler.now, () => this.#catchUp());
      return;
    }
    const run = this.#takeNext();
    if (this.queuedCalls === 0) this.#isCatchingUp = false;
    else this.#scheduler.after(0, () => this.#catchUp());
    run?.();
  }

  /**
   * A process that spends CPU time may never run out of calls. Like Node, it then goes round its
   * phases, and runs in each the calls that were queued when that phase began.
   */
  #takeNext(): (() => void) | undefined {
    const loop = this.#loop;
    const { timer, io, soon } = this.#queued;
    if (loop === undefined || this.queuedCalls === 0) {
      return timer.shift() ?? io.shift() ?? soon.shift();
    }
    while (loop.left === 0) {
      loop.phase = NEXT_PHASE[loop.phase];
      loop.left = this.#queued[loop.phase].length;
    }
    loop.left--;
    return this.#queued[loop.phase].shift();
  }

  /** Drops all queued and future calls. */
  kill(): void {
    this.#isAlive = false;
    this.#isPaused = false;
    this.#queued = emptyQueues();
  }
}

function emptyQueues(): QueuedCalls {
  return { timer: [], io: [], soon: [] };
}
