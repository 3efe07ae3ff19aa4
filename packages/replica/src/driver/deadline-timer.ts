/**
 * The timer for the core's next deadline. If it fires late, packets that arrived meanwhile are
 * handled first (fault:process-pause, C19).
 */

import { sometimes } from "@holdfast/raft";
import type { Clock, Timer } from "../ports.ts";

/**
 * A remaining time below this counts as 0. Because of rounding errors, a sum of fractions may
 * otherwise never reach the deadline.
 */
const ROUNDING_MS = 0.001;

/** Calls `due` once the deadline has passed, with a time that is not before the deadline. */
export class DeadlineTimer {
  readonly #clock: Clock;
  readonly #lateMs: number;
  readonly #due: (now: number) => void;
  #timer: Timer | undefined;
  /** When the timer will fire; Infinity if it isn't set. */
  #armedFor: number = Number.POSITIVE_INFINITY;
  #deadline: number = Number.POSITIVE_INFINITY;
  #isStopped = false;

  constructor(clock: Clock, lateMs: number, due: (now: number) => void) {
    this.#clock = clock;
    this.#lateMs = lateMs;
    this.#due = due;
  }

  /**
   * Sets the deadline. If it is later than before, the timer isn't changed; it checks the deadline
   * when it fires.
   */
  arm(deadline: number): void {
    this.#deadline = deadline;
    if (deadline < this.#armedFor && !this.#isStopped) this.#set();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #set(): void {
    this.#timer?.cancel();
    this.#armedFor = this.#deadline;
    const delayMs = Math.max(0, this.#deadline - this.#clock.now());
    this.#timer = this.#clock.setTimer(delayMs, () => this.#fired());
  }

  #fired(): void {
    this.#timer = undefined;
    const lateMs = this.#clock.now() - this.#armedFor;
    if (lateMs <= this.#lateMs) {
      this.#check();
      return;
    }
    sometimes("driver: the timer is late, and received packets go first");
    // The process was paused, and a packet that has arrived since may show that the leader is
    // alive. So handle packets first: in one round the platform reads its sockets, in the next one
    // it delivers what it has read.
    this.#clock.soon(() => this.#clock.soon(() => this.#check()));
  }

  #check(): void {
    if (this.#isStopped || this.#timer !== undefined) return;
    this.#armedFor = Number.POSITIVE_INFINITY;
    if (this.#deadline === Number.POSITIVE_INFINITY) return;
    const now = this.#clock.now();
    if (now < this.#deadline - ROUNDING_MS) this.#set();
    else this.#due(Math.max(now, this.#deadline));
  }
}
