/**
 * A minority can't unseat a leader that the others hear (thesis §4.2.3, §9.6, failover-1): a node
 * that hears it grants no pre-vote, and none raises its term without a majority of them.
 */

import {
  assert,
  type Input,
  isMajority,
  leaderOf,
  type Message,
  type NodeId,
  type Raft,
  type Term,
} from "@holdfast/raft";

const UNSEATS = "stickiness: a node raises its term without a majority of pre-votes";
const DESERTS = "stickiness: a node that hears its leader helps to replace it";
const ROUNDING_MS = 0.001;

/** Follows the inputs of one process, and takes neither hints nor timers from the core's state. */
export class Stickiness {
  /** The last request of a leader, and whether a hint about that leader has come since. */
  readonly #heard = { leader: 0, term: 0, at: Number.NEGATIVE_INFINITY, isHinted: false };
  /** The last election for which each voter has granted a pre-vote. */
  readonly #granted = new Map<NodeId, Term>();

  /** Call it after each step, with the term before it. Throws `InvariantError`. */
  stepped(input: Input, raft: Raft, termBefore: Term): void {
    if (input.kind === "received") this.#received(input.message, raft, termBefore);
    if (input.kind === "unreachable" && input.peer === this.#heard.leader) {
      this.#heard.isHinted ||= input.isDown === true && raft.config.preVote;
    }
    const { role, term, config, log } = raft;
    if (term === termBefore || termBefore === 0 || role.kind !== "candidate" || role.forced) return;
    assert(!this.#hears(raft, termBefore), DESERTS);
    const hasGranted = (id: NodeId): boolean => id === config.id || this.#granted.get(id) === term;
    assert(!config.preVote || isMajority(log.members, hasGranted), UNSEATS);
  }

  #received(message: Message, raft: Raft, termBefore: Term): void {
    const { kind, from, term } = message;
    if (kind === "append-request" || kind === "snapshot-request") {
      if (term !== raft.term || from !== leaderOf(raft)) return;
      Object.assign(this.#heard, { leader: from, term, at: raft.now, isHinted: false });
    } else if (kind === "vote-response" && message.preVote && message.granted) {
      if (message.electionTerm === termBefore + 1) this.#granted.set(from, message.electionTerm);
    } else if (kind === "vote-request" && message.preVote && from !== this.#heard.leader) {
      const verdict = raft.outbox.events.findLast((event) => "candidate" in event);
      assert(verdict?.kind !== "voted" || !this.#hears(raft, raft.term), DESERTS);
    }
  }

  #hears({ now, config }: Raft, term: Term): boolean {
    const heard = this.#heard;
    const isRecent = now - heard.at < config.electionTimeoutMs - ROUNDING_MS;
    return heard.term === term && !heard.isHinted && isRecent;
  }
}
