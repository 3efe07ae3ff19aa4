/**
 * When a client tries to return to its home, which is the member that it has left because of a lag.
 * The home may be in the client's site, and the new member behind a thin link. Each change then
 * crosses that link once for every watcher, instead of once for all of them.
 */

import type { Clock } from "@holdfast/replica";
import { Backoff } from "@holdfast/replica";
import type { Attempt } from "./attempt.ts";
import { CALLS_MIN } from "./move-schedule.ts";

const PAUSE_MS = 2000;
const PAUSE_MS_MAX = 60_000;
/** The backoff goes on growing if the client has to leave again within this time. */
const CALM_MS = 600_000;
/** A return waits until the client has made no call at the leader for this long. */
const QUIET_MS = 5000;

export class ReturnSchedule {
  readonly #clock: Clock;
  readonly #backoff: Backoff;
  /** Undefined unless the client is away. */
  #home: string | undefined;
  #dueAt = Number.NEGATIVE_INFINITY;
  #callsAtLeader = 0;
  /** The last member that the client has left because calls timed out. */
  #suspect: string | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#backoff = new Backoff(clock, PAUSE_MS, PAUSE_MS_MAX);
  }

  /** The client uses this connection from now on. After a move, `left` is the former address. */
  noteMember({ address, purpose }: Attempt, left: string | undefined): void {
    // A member can keep up and still fail to forward calls, so it gets only one more chance.
    const mayRecover = purpose === "lag" || (purpose === "timeouts" && left !== this.#suspect);
    if (purpose === "timeouts") this.#suspect = left;
    if (mayRecover && this.#home === undefined) {
      const now = this.#clock.now();
      if (now >= this.#dueAt + CALM_MS) this.#backoff.reset();
      this.#home = left;
      this.#dueAt = now + this.#backoff.next();
      this.#callsAtLeader = 0;
    }
    if (address === this.#home) this.#home = undefined;
  }

  /** A client stays once it has made enough calls to have moved to the leader anyway. */
  noteCallAtLeader(): void {
    if (this.#home === undefined) return;
    this.#dueAt = Math.max(this.#dueAt, this.#clock.now() + QUIET_MS);
    if (++this.#callsAtLeader >= 2 * CALLS_MIN) this.#home = undefined;
  }

  /** The address to dial now, if any. A home that is no longer known has left the cluster. */
  next(isKnown: (address: string) => boolean): string | undefined {
    const now = this.#clock.now();
    if (this.#home === undefined || now < this.#dueAt) return undefined;
    this.#dueAt = now + this.#backoff.next();
    if (!isKnown(this.#home)) this.#home = undefined;
    return this.#home;
  }
}
