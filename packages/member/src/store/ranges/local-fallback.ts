/**
 * Reads that are linearizable while this member has a majority, and otherwise come from its local
 * copy. Only time tells an outage from an election, so they wait for a leader first.
 */

import { type Deadline, JoinedSignal, settles } from "@holdfast/library";
import type { MemberCalls } from "../../calls/member-calls.ts";

/** In election timeouts: enough for a start and two elections. */
const PATIENCE = 4;
/** The rest of a call's time is for reading the keys. */
const DEADLINE_SHARE = 0.8;
/** The wait is counted in looks, so that a process that was blocked doesn't blame its peers. */
const LOOK_MS = 100;

export class LocalFallback {
  readonly #calls: MemberCalls;
  readonly #hasState: () => boolean;
  /** When the last read has fallen back. Those that follow at once needn't wait again. */
  #lastAt = Number.NEGATIVE_INFINITY;

  constructor(calls: MemberCalls, hasState: () => boolean) {
    this.#calls = calls;
    this.#hasState = hasState;
  }

  /** Like `MemberCalls.read`. Resolves with undefined if the local copy should answer instead. */
  async read<T>(look: (readIndex: number) => T, deadline: Deadline): Promise<T | undefined> {
    const { clock, replica } = this.#calls;
    if (clock.now() < this.#lastAt + LOOK_MS && this.#fallsBack()) return undefined;
    const { timeoutMs } = deadline;
    const { electionTimeoutMs } = replica.standing;
    const patienceMs = Math.min(PATIENCE * electionTimeoutMs, DEADLINE_SHARE * timeoutMs);
    const signal = new JoinedSignal(deadline.signal);
    const reading = this.#calls.read(look, { signal, timeoutMs });
    try {
      for (let looks = 1; !(await settles(clock, reading, { timeoutMs: LOOK_MS })); looks++) {
        if (looks * LOOK_MS >= patienceMs && this.#fallsBack()) return undefined;
      }
      return await reading;
    } finally {
      signal.fire();
    }
  }

  #fallsBack(): boolean {
    const { clock, replica, barrier } = this.#calls;
    const { state, leader, applied } = replica.status();
    // An empty directory may belong to a cluster that has data.
    const isShown = applied > 0 && barrier.why === undefined && this.#hasState();
    if (state !== "running" || leader !== 0 || !isShown) return false;
    this.#lastAt = clock.now();
    return true;
  }
}
