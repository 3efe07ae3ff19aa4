/** Takes the open calls of a client along when its link offers a better member. */

import type { Clock, SlotMap } from "@holdfast/replica";
import type { Attempt } from "./attempt.ts";
import type { FormerMembers } from "./former-members.ts";
import type { Line } from "./line.ts";
import type { MemberLink } from "./member-link.ts";
import { Move } from "./move.ts";
import type { MovePolicy } from "./move-policy.ts";
import { encodePacket, type Packet } from "./packets.ts";
import type { Waiting } from "./waiting-call.ts";

interface MovedCalls {
  readonly link: MemberLink;
  readonly clock: Clock;
  sendNew(): void;
}

interface MoverEvents {
  /** Another member answers now, and has none of the calls. */
  sendAll(): void;
  /** Hands over a packet for a watch, which was held back during the move. */
  received(packet: Packet): void;
}

export class Mover {
  /** The move that is under way. */
  move: Move | undefined;
  readonly #calls: MovedCalls;
  readonly #waiting: SlotMap<number, Waiting>;
  readonly #policy: MovePolicy;
  readonly #formers: FormerMembers;
  readonly #events: MoverEvents;

  constructor(
    calls: MovedCalls,
    waiting: SlotMap<number, Waiting>,
    policy: MovePolicy,
    formers: FormerMembers,
    events: MoverEvents,
  ) {
    this.#calls = calls;
    this.#waiting = waiting;
    this.#policy = policy;
    this.#formers = formers;
    this.#events = events;
  }

  onOffer(isUrgent: boolean): void {
    const choice = this.#policy.choose(
      [...this.#waiting.values()],
      this.#calls.link.behindMs,
      isUrgent,
    );
    if (choice === "at-once") {
      this.#calls.link.move();
      this.#events.sendAll();
    } else if (choice === "stay") this.#calls.link.stay();
    else this.#beginMove(choice === "resend");
  }

  #beginMove(isUrgent: boolean): void {
    const awaited = new Set<number>();
    for (const [id, { isSent, item, request, tries }] of this.#waiting) {
      if (!isSent || (isUrgent && item === undefined)) continue;
      awaited.add(id);
      const watch = item && request(tries);
      if (watch !== undefined) this.#calls.link.sendToOffer(encodePacket(id, ...watch));
    }
    const usualMs = this.#policy.usualAnswerMs;
    if (awaited.size === 0) this.#endMove(true, []);
    else
      this.move = new Move(this.#calls.clock, awaited, usualMs, (...end) => this.#endMove(...end));
  }

  #endMove(hasMoved: boolean, items: readonly Packet[]): void {
    this.move = undefined;
    if (hasMoved) this.#calls.link.move();
    else this.#calls.link.stay();
    // An urgent move leaves calls behind that the old member hasn't answered.
    if (hasMoved) for (const one of this.#waiting.values()) one.isSent &&= one.item !== undefined;
    for (const packet of items) this.#events.received(packet);
    this.#calls.sendNew();
  }

  /** Keeps the line to the former member for the answers to open calls, but not for watches. */
  retire(line: Line): Attempt["listener"] {
    const sent = [...this.#waiting].filter(([, { isSent }]) => isSent);
    const open = sent.filter(([, { item, retryAt }]) => item === undefined && retryAt === 0);
    if (open.length === 0) return undefined;
    for (const [id, { item }] of sent) if (item) line.send(encodePacket(id, "cancel"));
    // The client's own calls have no deadline, and would keep the old connection open forever.
    const deadlines = open.map(([id, one]) => [id, one.isNeeded ? 0 : one.deadline] as const);
    return this.#formers.keep(line, new Map(deadlines));
  }
}
