/**
 * Gives a write a second try after a lagging member has refused it for lack of space (space-10). A
 * member whose disk is stuck has no space, but the others go on without it. So the client holds the
 * refusal back, and sends the write again as soon as it has moved, or else to the same member. Only
 * the newest ordered call can be held, because a write must not take effect after a later one.
 */

import type { Clock } from "@holdfast/replica";
import type { Packet } from "./packets.ts";
import type { Waiting } from "./waiting-call.ts";

/** How long a held write waits for the client to leave the lagging member. */
const MOVE_WAIT_MS = 1000;

export class HeldWrite {
  /** The newest call that must stay in order. Hedged calls and the client's own calls needn't. */
  lastOrderedId = 0;
  readonly #clock: Clock;
  /** The member's answer to that call, while the call waits to be sent again. */
  #refusal: Packet | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Holds a refusal for lack of space, and sets the call's `retryAt`. Returns false if the call
   * must fail now. The member has said for `behindMs` that it is behind.
   */
  hold(call: Waiting, refusal: Packet, behindMs: number): boolean {
    if (call.wasRefused || refusal[0] !== this.lastOrderedId || behindMs <= 0) return false;
    const now = this.#clock.now();
    if (now + 2 * MOVE_WAIT_MS >= call.deadline) return false;
    this.#refusal = refusal;
    call.retryAt = now + MOVE_WAIT_MS;
    return true;
  }

  /** Ends the hold, and returns its refusal. With `id`, it does so only if that call is held. */
  take(id?: number): Packet | undefined {
    const refusal = this.#refusal;
    if (id !== undefined && id !== refusal?.[0]) return undefined;
    this.#refusal = undefined;
    return refusal;
  }
}

/** Whether this answer is a refusal for lack of space. */
export function isNoSpace(packet: Packet): boolean {
  return packet[1] === "refused" && packet[2] === "no-space";
}
