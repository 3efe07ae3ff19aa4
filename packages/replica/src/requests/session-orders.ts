/**
 * The order in which the pending commands of each client have arrived at this member (sessions-15).
 * A client sends all its open commands on each connection, in the order of its calls, so it needn't
 * name their order itself, and may leave gaps in its numbers.
 */

import { assert, type Index } from "@holdfast/raft";
import { Chain, Link } from "../pending/chain.ts";

export class SessionOrders {
  /** The numbers of the commands, by session. None is empty. */
  readonly #chains = new Map<Index, Chain<number>>();

  /** The `previous` of the result is the command that this one must follow. */
  add(session: Index, seq: number): Link<number> {
    const chain = this.#chains.get(session) ?? new Chain<number>();
    if (chain.size === 0) this.#chains.set(session, chain);
    const link = new Link(seq);
    chain.add(link);
    return link;
  }

  delete(session: Index, link: Link<number>): void {
    const chain = this.#chains.get(session);
    assert(chain?.delete(link) === true, "session orders: a command leaves twice");
    if (chain.size === 0) this.#chains.delete(session);
  }
}
