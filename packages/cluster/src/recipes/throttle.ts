/** Limits the requests that recipes have in flight, so that a burst of calls fails none. */

import { type Latch, latch } from "../waiting/signals.ts";

/** The right to have a request in flight. Free it at the end, also if it never became ready. */
export interface Slot {
  /** Resolves when the request may be sent; undefined if it may at once. */
  readonly ready: Promise<void> | undefined;
  /** Harmless a second time. */
  readonly free: () => void;
}

interface Ticket {
  state: "waiting" | "running" | "freed";
  readonly turn: Latch | undefined;
}

/** Far below the calls that a client may have open, and enough to fill the log's batches. */
export const STARTS_MAX = 256;
/**
 * For renewals, and again for revokes. All must be through in seconds, also far from the cluster.
 * Together they stay below the 10,000 calls that a client may have open.
 */
export const UPKEEP_MAX = 4096;

/** Gives out slots first come, first served. */
export class Throttle {
  readonly #waiting: Ticket[] = [];
  readonly #runningMax: number;
  #running = 0;

  constructor(runningMax: number) {
    this.#runningMax = runningMax;
  }

  take(): Slot {
    const turn = this.#running < this.#runningMax ? undefined : latch();
    const ticket: Ticket = { state: turn === undefined ? "running" : "waiting", turn };
    if (turn === undefined) this.#running++;
    else this.#waiting.push(ticket);
    return { ready: turn?.opened, free: () => this.#free(ticket) };
  }

  async run<T>(request: () => Promise<T>): Promise<T> {
    const { ready, free } = this.take();
    try {
      if (ready !== undefined) await ready;
      return await request();
    } finally {
      free();
    }
  }

  #free(ticket: Ticket): void {
    const wasRunning = ticket.state === "running";
    ticket.state = "freed";
    if (!wasRunning) return;
    let next = this.#waiting.shift();
    while (next?.state === "freed") next = this.#waiting.shift();
    if (next === undefined) {
      this.#running--;
    } else {
      next.state = "running";
      next.turn?.open();
    }
  }
}
