/**
 * When a client tries other members, while its member doesn't get its calls done. A round dials the
 * candidates at short intervals, without waiting for those that don't answer. Rounds back off even
 * if they succeed, because in an overloaded cluster the next member may soon be no better, and each
 * move sends the open calls again.
 */

import type { Clock, Timer } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica";
import { NEXT_MS } from "./address-book.ts";

const PAUSE_MS = 1000;
const PAUSE_MS_MAX = 16_000;

/** Returns false if the address can't be dialed yet. */
type Dial = (address: string) => boolean;

export class EscapeSchedule {
  readonly #clock: Clock;
  readonly #backoff: Backoff;
  /** Set while a round has candidates left. */
  #timer: Timer | undefined;
  #nextRoundAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#backoff = new Backoff(clock, PAUSE_MS, PAUSE_MS_MAX);
  }

  /** Begins a round, unless it is too early for one. `candidates` lists the best first. */
  beginRound(candidates: () => readonly string[], dial: Dial): void {
    const now = this.#clock.now();
    if (this.#timer !== undefined || now < this.#nextRoundAt) return;
    if (now >= this.#nextRoundAt + 2 * PAUSE_MS_MAX) this.#backoff.reset();
    this.#nextRoundAt = now + this.#backoff.next();
    this.#dialEach(candidates(), dial);
  }

  /** The client has another member, or its member has caught up. */
  endRound(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #dialEach(addresses: readonly string[], dial: Dial): void {
    const [address] = addresses;
    const rest = address !== undefined && dial(address) ? addresses.slice(1) : addresses;
    const next = (): void => this.#dialEach(rest, dial);
    this.#timer = rest.length > 0 ? this.#clock.setTimer(NEXT_MS, next) : undefined;
  }
}
