/**
 * Decides when a client takes its member for dead. A machine that loses its power or its network
 * doesn't close its connections, so only silence shows the failure. The detector runs a check about
 * once a second. If the member has been silent, it sends a ping, which the member answers at once.
 * If several checks pass without any bytes after that, the member counts as lost. The detector
 * counts checks instead of time, so that a process that was paused doesn't blame the member.
 */

import type { Clock, Timer } from "@holdfast/replica";

/** The connection that the detector watches. */
export interface WatchedLink {
  /** Whether an answer is due. Then a single silent check leads to a ping. */
  isWaiting(): boolean;
  /** Whether the member leads, and no connection has failed since the client was last served. */
  isAtHealthyLeader(): boolean;
  /** Asks the member for a sign of life. */
  ping(): void;
  /** The member counts as lost. This repeats at each check until the member is heard again. */
  lost(): void;
  /** A check has ended. The link uses this for its other periodic work. */
  checked(): void;
}

const CHECK_MS = 1000;
/** An idle client pings after this many silent checks, which also shows that it is alive. */
const IDLE_CHECKS = 16;
/**
 * The member is lost if a ping has no answer for more checks than this. That is soon enough for
 * calls with the default timeout to reach another member.
 */
const LOST_CHECKS = 2;

export class FailureDetector {
  readonly #clock: Clock;
  readonly #link: WatchedLink;
  #timer: Timer | undefined;
  /** Checks since the last bytes. */
  #silentChecks = 0;
  /** Checks since the ping. Undefined unless a ping waits for its answer. */
  #unansweredChecks: number | undefined;

  constructor(clock: Clock, link: WatchedLink) {
    this.#clock = clock;
    this.#link = link;
  }

  /** Begins to watch a new connection. */
  start(): void {
    this.heard();
    this.#scheduleCheck();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Bytes of the member have arrived. */
  heard(): void {
    this.#silentChecks = 0;
    this.#unansweredChecks = undefined;
  }

  /** Pings the member now, unless a ping already waits for its answer. */
  probe(): void {
    if (this.#unansweredChecks !== undefined) return;
    this.#unansweredChecks = 0;
    this.#link.ping();
  }

  #scheduleCheck(): void {
    // A silent leader is checked twice as often, as the others replace it in an election timeout.
    const isUrgent = this.#unansweredChecks !== undefined && this.#link.isAtHealthyLeader();
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(isUrgent ? CHECK_MS / 2 : CHECK_MS, () => this.#check());
  }

  #check(): void {
    this.#silentChecks++;
    if (this.#unansweredChecks !== undefined) this.#unansweredChecks++;
    const isDue = this.#silentChecks >= (this.#link.isWaiting() ? 1 : IDLE_CHECKS);
    if ((this.#unansweredChecks ?? 0) > LOST_CHECKS) this.#link.lost();
    if (isDue) this.probe();
    this.#link.checked();
    this.#scheduleCheck();
  }
}
