/**
 * Keeps the commands and key writes of one caller in the order of their calls while some have to
 * wait, for example for the members' versions or for the disk. Only a command that not all members
 * know is overtaken: an upgrade may take days.
 *
 * For example, `a` is new and `b` is not. Of the calls a1, b2, a3, b2 runs at once. When the last
 * member has been upgraded, a3 and all later calls wait until a1 has gone on or given up.
 */

import { type CallOptions, firesWithin, gaveUp, JoinedSignal } from "@holdfast/library";
import { assert } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { Chain, Link } from "@holdfast/replica";

/** The name of a write of keys, which every member knows. No command has it. */
export const KEY_WRITE: unique symbol = Symbol("key write");
type Name = string | typeof KEY_WRITE;

const LEAVES_PER_TURN = 1000;

/** The place of a command in the order. */
export class Ticket {
  readonly name: Name;
  /** The command has an idempotency key, so it also waits for cluster format 8. */
  readonly isKeyed: boolean;
  /** Tickets with the same one wait for the same things. */
  readonly queue: Name;
  readonly number: number;
  readonly link: Link<Ticket> = new Link(this);
  /** Set while the command waits for nothing but its turn. */
  turn: JoinedSignal | undefined;
  /** The command has found that a member lacks it. Until then its own member may just be behind. */
  isPutOff = false;

  constructor(name: Name, isKeyed: boolean, number: number) {
    this.name = name;
    this.isKeyed = isKeyed;
    this.queue = name === KEY_WRITE ? name : `${Number(isKeyed)}${name}`;
    this.number = number;
  }
}

export class CommandOrder {
  readonly #clock: Clock;
  readonly #isAllowed: (name: string, isKeyed: boolean) => boolean;
  /** By `Ticket.queue`, oldest first. None is empty. */
  readonly #queues = new Map<Name, Chain<Ticket>>();
  #count = 0;
  #leaves = 0;

  constructor(clock: Clock, isAllowed: (name: string, isKeyed: boolean) => boolean) {
    this.#clock = clock;
    this.#isAllowed = isAllowed;
  }

  /** Otherwise a new command must take a ticket, even if it is ready. */
  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  /** Pass the ticket to `leave` when the command is proposed, or has given up. */
  enter(name: Name, isKeyed = false): Ticket {
    const ticket = new Ticket(name, isKeyed, this.#count++);
    const queue = this.#queues.get(ticket.queue) ?? new Chain<Ticket>();
    this.#queues.set(ticket.queue, queue);
    queue.add(ticket.link);
    return ticket;
  }

  /** Resolves once no earlier command that could run is left. Rejects with `NotDone`. */
  async turn(ticket: Ticket, options: CallOptions): Promise<void> {
    ticket.turn = new JoinedSignal();
    this.#wakeFirst();
    if (ticket.turn.aborted || (await firesWithin(this.#clock, ticket.turn, options))) return;
    throw gaveUp(options, "An earlier call still waits for the members or the disk: try again");
  }

  /** Lets later calls pass the command for as long as a member lacks it. */
  putOff(ticket: Ticket): void {
    ticket.isPutOff = true;
    this.#wakeFirst();
  }

  leave({ queue: name, link }: Ticket): void {
    const queue = this.#queues.get(name);
    const wasQueued = queue?.delete(link) === true;
    assert(wasQueued, "command order: a ticket leaves twice");
    if (queue.size === 0) this.#queues.delete(name);
    // Each command wakes the next one, so thousands that have waited would run in one turn.
    if (++this.#leaves % LEAVES_PER_TURN === 0) this.#clock.soon(() => this.#wakeFirst());
    else this.#wakeFirst();
  }

  #wakeFirst(): void {
    let oldest: Ticket | undefined;
    for (const { first } of this.#queues.values()) {
      assert(first !== undefined, "command order: a queue is empty");
      // If a rollback has taken its command away, it must find that out.
      const isAllowed = first.name === KEY_WRITE || this.#isAllowed(first.name, first.isKeyed);
      if (!isAllowed) first.turn?.fire();
      if ((isAllowed || !first.isPutOff) && first.number < (oldest?.number ?? this.#count))
        oldest = first;
    }
    oldest?.turn?.fire();
  }
}
