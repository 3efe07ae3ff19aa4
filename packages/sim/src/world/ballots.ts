/** Counts granted votes as they are sent: a leader needs a majority (paper §5.2, A7). */

import type { Members, Message, NodeId, Term } from "@holdfast/raft";
import { assert, isMajority } from "@holdfast/raft";

export class Ballots {
  /** By term: who voted, and for which candidate. */
  readonly #given = new Map<Term, Map<NodeId, NodeId>>();

  /** A message is sent. A node that requests votes has voted for itself. */
  sent(message: Message): void {
    if (message.kind === "vote-request" && !message.preVote) {
      this.#give(message.electionTerm, message.from, message.from);
    } else if (message.kind === "vote-response" && message.granted && !message.preVote) {
      this.#give(message.electionTerm, message.from, message.to);
    }
  }

  /** Throws `InvariantError` unless a majority has voted for `leader`, itself included. */
  elected(leader: NodeId, term: Term, members: Members): void {
    const given = this.#given.get(term);
    const isElected = isMajority(members, (id) => id === leader || given?.get(id) === leader);
    assert(isElected, "cluster: elected without a majority of votes");
  }

  #give(term: Term, voter: NodeId, candidate: NodeId): void {
    const ballot = this.#given.get(term) ?? new Map<NodeId, NodeId>();
    this.#given.set(term, ballot.set(voter, candidate));
  }
}
