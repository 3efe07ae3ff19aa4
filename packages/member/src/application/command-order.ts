/**
 * Keeps the commands of one caller in the order of their calls while some wait for the members'
 * versions. Only a command that not all members know is overtaken, by those that they do: an
 * upgrade may take days.
 *
 * For example, `a` is new and `b` is not. Of the calls a1, b2, a3, b2 runs at once. When the last
 * member has been upgraded, a3 and all later calls wait until a1 has gone on or given up.
 */

import { type CallOptions, firesWithin, gaveUp, JoinedSignal } from "@holdfast/cluster";
import { assert } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { Chain, Link } from "@holdfast/replica";

const LEAVES_PER_TURN = 1000;

/** The place of a command in the order. */
export class Ticket {
  readonly name: string;
  readonly number: number;
  readonly link: Link<Ticket> = new Link(this);
  /** Set while the command waits for nothing but its turn. */
  turn: JoinedSignal | undefined;

  constructor(name: string, number: number) {
    this.name = name;
    this.number = number;
  }
}

export class CommandOrder {
  readonly #clock: Clock;
  readonly #isAllowed: (name: string) => boolean;
  /** By name, oldest first. None is empty. */
  readonly #queues = new Map<string, Chain<Ticket>>();
  #count = 0;
  #leaves = 0;

  constructor(clock: Clock, isAllowed: (name: string) => boolean) {
    this.#clock = clock;
    this.#isAllowed = isAllowed;
  }

  /** Otherwise a new command must take a ticket, even if it is ready. */
  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  /** Pass the ticket to `leave` when the command is proposed, or has given up. */
  enter(name: string): Ticket {
    const ticket = new Ticket(name, this.#count++);
    const queue = this.#queues.get(name) ?? new Chain<Ticket>();
    this.#queues.set(name, queue);
    queue.add(ticket.link);
    return ticket;
  }

  /** Resolves once no earlier command that could run is left. Rejects with `NotDone`. */
  async turn(ticket: Ticket, options: CallOptions): Promise<void> {
    ticket.turn = new JoinedSignal();
    this.#wakeFirst();
    if (ticket.turn.aborted || (await firesWithin(this.#clock, ticket.turn, options))) return;
    throw gaveUp(options, "An earlier command still waits for the members: try again");
  }

  leave({ name, link }: Ticket): void {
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
    for (const [name, { first }] of this.#queues) {
      assert(first !== undefined, "command order: a queue is empty");
      // If a rollback has taken its command away, it must find that out.
      if (!this.#isAllowed(name)) first.turn?.fire();
      else if (first.number < (oldest?.number ?? this.#count)) oldest = first;
    }
    oldest?.turn?.fire();
  }
}
