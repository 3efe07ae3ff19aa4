/**
 * A client's move to a better member, usually the leader, from that member's welcome on. New calls
 * wait meanwhile, so none overtakes another. Watches begin at the new member before they end at the
 * old one, as the new member may lack the history to resume one.
 *
 * A move also waits for the old member's answers to the open calls, so that none is sent twice. An
 * urgent move doesn't: it sends those calls again, and their session applies them once.
 */

import type { Clock } from "@holdfast/replica";
import { Alarm } from "@holdfast/replica";
import type { Packet } from "./packets.ts";

/** If it takes this much longer than two of the old member's usual answers, the client stays. */
const MOVE_MS = 500;
/** A new call waits for a move at most this share of its time. */
const HOLD_SHARE = 0.25;

/** `items` are for the watches, from the member that serves the client from now on. */
export type MoveEnd = (hasMoved: boolean, items: readonly Packet[]) => void;

export class Move {
  /** Calls without an answer from the old member, and watches without one from the new. */
  readonly #awaited: Set<number>;
  readonly #fromOld: Packet[] = [];
  readonly #fromNew: Packet[] = [];
  readonly #clock: Clock;
  readonly #alarm: Alarm;
  readonly #onEnd: MoveEnd;

  /** `awaited` must not be empty. With a fixed limit, a client could never leave a slow member. */
  constructor(clock: Clock, awaited: Set<number>, usualMs: number, onEnd: MoveEnd) {
    this.#clock = clock;
    this.#awaited = awaited;
    this.#onEnd = onEnd;
    this.#alarm = new Alarm(clock, () => this.giveUp());
    this.#alarm.by(clock.now() + MOVE_MS + 2 * usualMs);
  }

  /** A new call with this time limit waits. */
  hold(timeoutMs: number): void {
    this.#alarm.by(this.#clock.now() + HOLD_SHARE * timeoutMs);
  }

  /** Keeps a packet of the old member for a watch, in case the client stays. */
  keep(packet: Packet): void {
    this.#fromOld.push(packet);
  }

  /** The new member's answer to a watch. */
  heard(packet: Packet): void {
    const [id, word] = packet;
    this.#fromNew.push(packet);
    if (word === "item") this.answered(id);
    else this.giveUp();
  }

  answered(id: number): void {
    if (!this.#awaited.delete(id) || this.#awaited.size > 0) return;
    this.#alarm.stop();
    this.#onEnd(true, this.#fromNew);
  }

  giveUp(): void {
    this.#alarm.stop();
    this.#onEnd(false, this.#fromOld);
  }
}
