/**
 * Decides whether and how a client moves, which means that it replaces its connection to one member
 * by a connection to a better one. That second connection is the offer, and `rebalancer.ts` decides
 * when to dial it. A move has costs: a call that is sent again loads the cluster and the link, and
 * a watch ends if the new member has compacted its history. So the policy records how well the
 * current member has served the client lately, and takes the cheapest way that gets the calls done.
 */

import type { Clock } from "@holdfast/replica";
import { SlotMap } from "@holdfast/replica";
import type { Waiting } from "./waiting-call.ts";

/**
 * What a client does with an offer:
 *
 * - `at-once`: it moves now, and sends all calls and watches again, even if that ends a watch.
 * - `stay`: it closes the offered connection.
 * - `resend`: it moves once the new member has taken its watches, and sends open calls again.
 * - `drain`: it also waits until the old member has answered the open calls, so none is sent twice.
 */
export type MoveChoice = "at-once" | "stay" | "resend" | "drain";

/** What the policy needs to know of a call or a watch. */
export type OpenCall = Pick<Waiting, "isSent" | "sentAt" | "item" | "delays">;

/** An answer that took longer has waited at the member, for example for an election. */
export const ROUND_TRIP_MS_MAX = 250;
/** A call that its caller gives up sooner doesn't count against the member. */
const WAITED_MS_MIN = 250;
/** Calls are failing once their callers have waited this long in vain, all together. */
const WASTED_MS_MAX = 1000;
const FORGOTTEN_MS = 10_000;
/** How long calls may be stuck at a member that is behind, and how long watches. */
const CALLS_STUCK_MS = 5000;
const WATCHES_STUCK_MS = 30_000;

export class MovePolicy {
  readonly #clock: Clock;
  /** The calls that may fill the connection, by id, oldest first. */
  readonly #large = new SlotMap<number, OpenCall>();
  /** How long the last two answers have taken. */
  readonly #answersMs = { last: 0, before: 0 };
  #wastedMs = 0;
  #abandonedAt = Number.NEGATIVE_INFINITY;
  #itemAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Decides about an offer. `open` has the calls and watches, oldest first. The current member has
   * said for `behindMs` that it is behind. An offer is urgent if a lag or timeouts have led to it.
   */
  choose(open: readonly OpenCall[], behindMs: number, isUrgent: boolean): MoveChoice {
    const now = this.#clock.now();
    const oldest = open.find(({ isSent, item }) => isSent && item === undefined);
    if (this.#mustLeave(behindMs, oldest?.sentAt ?? now)) return "at-once";
    // A postponed call may wait for an upgrade that the leader lacks, and be refused there.
    if (open.some(({ delays }) => delays > 0)) return "stay";
    // A large call may be halfway through a thin link, and have no time to start again.
    const mayBeUploading = now - this.queuedSince > ROUND_TRIP_MS_MAX;
    return isUrgent && (!mayBeUploading || this.areCallsFailing) ? "resend" : "drain";
  }

  /** When the oldest large call was sent, or now. A new call queues after that one (links-7). */
  get queuedSince(): number {
    const [oldest] = this.#large.values();
    return oldest?.sentAt ?? this.#clock.now();
  }

  /** The member's usual latency, which is that of the quicker of its last two answers. */
  get usualAnswerMs(): number {
    return Math.min(this.#answersMs.last, this.#answersMs.before);
  }

  /** Whether callers have lately given up on this member's answers. */
  get areCallsFailing(): boolean {
    return this.#wastedMs >= WASTED_MS_MAX && this.#clock.now() < this.#abandonedAt + FORGOTTEN_MS;
  }

  /** A call was sent that is large enough to fill the connection. */
  noteUpload(id: number, call: OpenCall): void {
    this.#large.set(id, call);
  }

  /** This call no longer fills the connection, if it ever did. */
  endUpload(id: number): void {
    if (this.#large.size > 0) this.#large.take(id);
  }

  /**
   * The member has refused a call for lack of space. The large calls that were sent before it have
   * reached the member, and probably wait for space. So they no longer count as uploads, which
   * would keep the client from moving. Other answers are no reason to send those calls again, as
   * the copies could fill a thin link.
   */
  noteLackOfSpace(refused: OpenCall): void {
    for (const [id, { sentAt }] of this.#large) {
      if (sentAt >= refused.sentAt) return;
      this.#large.take(id);
    }
  }

  /** The member has answered a call that was sent at this time. */
  noteAnswer(sentAt: number): void {
    this.#answersMs.before = this.#answersMs.last;
    this.#answersMs.last = this.#clock.now() - sentAt;
  }

  /** A caller has stopped waiting for a call that was sent at this time. */
  noteAbandoned(sentAt: number): void {
    const now = this.#clock.now();
    if (now - sentAt < WAITED_MS_MIN) return;
    if (now >= this.#abandonedAt + FORGOTTEN_MS) this.#wastedMs = 0;
    this.#wastedMs += now - sentAt;
    this.#abandonedAt = now;
  }

  /** A watch has got an answer. */
  noteItem(): void {
    this.#itemAt = this.#clock.now();
  }

  /**
   * Whether to leave a member that has been behind for this long, even if that ends a watch whose
   * history the other members have compacted. The oldest open call was sent at `oldestSentAt`.
   */
  #mustLeave(behindMs: number, oldestSentAt: number): boolean {
    const now = this.#clock.now();
    const areCallsStuck = this.areCallsFailing || now - oldestSentAt >= CALLS_STUCK_MS;
    if (areCallsStuck && behindMs >= CALLS_STUCK_MS) return true;
    return Math.min(behindMs, now - this.#itemAt) >= WATCHES_STUCK_MS;
  }
}
