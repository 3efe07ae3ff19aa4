/** When a client tries to go from a follower to the leader: client-protocol.md, "Which member". */

import type { Clock } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica";
import type { Leader } from "./packets.ts";

/**
 * The first try comes after one to two times this many calls. A handshake costs more than a few
 * forwarded calls, and thousands of quiet clients must not all dial a leader that was just elected.
 */
export const CALLS_MIN = 8;
/** Minimum pause between two tries. It doubles while moves to the same leader fail. */
const PAUSE_MS = 1000;
const PAUSE_MS_MAX = 300_000;

export class MoveSchedule {
  readonly #clock: Clock;
  readonly #random: () => number;
  /** The address that the other fields are about. */
  #leader: string | undefined;
  #callsLeft = 0;
  #triedAt = Number.NEGATIVE_INFINITY;
  #pauseMs = PAUSE_MS;
  readonly #backoff: Backoff;

  constructor(clock: Clock, random: () => number) {
    this.#clock = clock;
    this.#random = random;
    this.#backoff = new Backoff(clock, PAUSE_MS, PAUSE_MS_MAX);
  }

  /** Call it for each call, with what the client's member says. True: dial the leader now. */
  isDue(leader: Leader): boolean {
    if (typeof leader !== "string") {
      // A move has worked out only if the connection lasts.
      if (leader === true && this.#leader !== undefined && this.#hasPaused)
        this.#leader = undefined;
      return false;
    }
    if (leader !== this.#leader) {
      this.#leader = leader;
      this.#callsLeft = CALLS_MIN * (1 + this.#random());
      this.#pauseMs = PAUSE_MS;
      this.#backoff.reset();
    }
    if (--this.#callsLeft > 0 || !this.#hasPaused) return false;
    this.#triedAt = this.#clock.now();
    this.#pauseMs = this.#backoff.next();
    return true;
  }

  get #hasPaused(): boolean {
    return this.#clock.now() >= this.#triedAt + this.#pauseMs;
  }
}
