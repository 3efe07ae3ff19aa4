/** Finds the proposals that wait for an entry of this node's log. */

import type { Index } from "@holdfast/raft";
import { SerialMap } from "../pending/serial-map.ts";
import type { Proposal } from "./proposal.ts";

export class ProposalsByIndex<R> {
  /** Those with the same index, from different terms, form a list (`next`). */
  readonly #first = new SerialMap<Proposal<R>>();

  get isEmpty(): boolean {
    return this.#first.size === 0;
  }

  add(proposal: Proposal<R>): void {
    proposal.next = this.#first.get(proposal.index);
    this.#first.set(proposal.index, proposal);
  }

  /** Removes all proposals that wait for `index`, and returns the first one of their list. */
  take(index: Index): Proposal<R> | undefined {
    return this.#first.take(index);
  }

  /** Does nothing if it doesn't wait. */
  remove(proposal: Proposal<R>): void {
    const first = this.#first.get(proposal.index);
    if (first === proposal) {
      if (proposal.next === undefined) this.#first.take(proposal.index);
      else this.#first.set(proposal.index, proposal.next);
      return;
    }
    for (let at = first; at !== undefined; at = at.next) {
      if (at.next === proposal) at.next = proposal.next;
    }
  }
}
