/**
 * Decides which turns end without waiting for more input.
 *
 * A turn usually ends after the event loop has read all sockets, so that many writes share a sync.
 * A lone write has nothing to share, yet it would pay for that wait at each hop. So while the log
 * has only one entry in flight at a time, a turn ends right after its input.
 */

import type { Raft } from "@holdfast/raft";

/** After several entries were in flight at once, this many turns wait for more input. */
const BUSY_TURNS = 8;
/** One turn handles a message, and one more sends the next write of the caller that it wakes. */
const TURNS_PER_MESSAGE = 2;

export class LoneWrites {
  /**
   * Only a message from a peer allows more prompt turns, and that takes a round of the event loop.
   * Otherwise a sole voter that writes in a loop would keep timers and sockets waiting forever.
   */
  #allowed = 0;
  #busyTurns = 0;
  readonly #raft: Raft;

  constructor(raft: Raft) {
    this.#raft = raft;
  }

  /**
   * Call this for the input that has caused a turn. A `command` is not in the log yet, and
   * an `entry` has just been appended by this member.
   */
  isPrompt(cause: TurnCause): boolean {
    const { log, applied } = this.#raft;
    const inFlight = log.lastIndex - applied + (cause === "command" ? 1 : 0);
    if (cause === "message") this.#allowed = TURNS_PER_MESSAGE;
    if (inFlight > 1) this.#busyTurns = BUSY_TURNS;
    else if (this.#busyTurns > 0) this.#busyTurns--;
    else if (inFlight === 1) return this.#allowed-- > 0;
    return false;
  }
}

export type TurnCause = "message" | "entry" | "command";
