/** What a leader knows, in one term, about the voters that it would rather have lead. */

import type { NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft/internal";
import type { PeerStatus, ReplicaStatus } from "@holdfast/replica";
import { listed } from "@holdfast/replica/internal";
import { partOf } from "../membership/member-changes.ts";
import type { Candidacy, Exchange, ExchangeParts } from "./exchange.ts";

export interface Candidate {
  readonly id: NodeId;
  /** Why it can't lead now, as the predicate of a sentence. */
  flaw: string | undefined;
  /** Since when the leader has seen no flaw. */
  goodSince: number;
  /** As of its last answer, by the leader's clock. */
  fitSince: number;
  askAt: number;
  /** When it last answered without a flaw. */
  confirmedAt: number;
}

const NEVER = Number.NEGATIVE_INFINITY;
const UNASKED = "hasn't answered yet";

export class Candidates {
  readonly term: number;
  readonly #parts: ExchangeParts;
  readonly #exchange: Exchange;
  readonly #onAnswer: () => void;
  #known = new Map<NodeId, Candidate>();

  constructor(parts: ExchangeParts, exchange: Exchange, onAnswer: () => void) {
    this.term = parts.replica.term;
    this.#parts = parts;
    this.#exchange = exchange;
    this.#onAnswer = onAnswer;
  }

  /** The voters with a higher priority, the best first. Asks each once per election timeout. */
  update(status: ReplicaStatus, now: number): readonly Candidate[] {
    const { priorities } = this.#parts;
    assert(status.term === this.term, "candidates: they are from another term");
    const own = priorities.own.priority;
    const better = rankedVoters(this.#parts, status).filter(({ priority }) => priority > own);
    const candidates = better.map(({ peer }) => {
      const times = { goodSince: now, fitSince: now, askAt: now, confirmedAt: NEVER };
      const candidate = this.#known.get(peer.id) ?? { id: peer.id, flaw: UNASKED, ...times };
      const flaw = lagOf(this.#parts, peer);
      if (flaw !== undefined) Object.assign(candidate, { flaw, goodSince: now });
      else if (now >= candidate.askAt) void this.#ask(candidate);
      return candidate;
    });
    this.#known = new Map(candidates.map((one) => [one.id, one]));
    return candidates;
  }

  /** Whether this member's last answer, or its lag, speaks against it. */
  isFlawed(id: NodeId): boolean {
    return (this.#known.get(id)?.flaw ?? UNASKED) !== UNASKED;
  }

  async #ask(candidate: Candidate): Promise<void> {
    const { clock, replica } = this.#parts;
    candidate.askAt = Number.POSITIVE_INFINITY;
    const answer = await this.#exchange.ask(candidate.id);
    const now = clock.now();
    const flaw = answer.flaw ?? this.#flawIn(candidate.id, answer);
    if (flaw !== undefined || candidate.flaw !== undefined) candidate.goodSince = now;
    candidate.flaw = flaw;
    candidate.fitSince = now - (answer.fitForMs ?? Number.POSITIVE_INFINITY);
    candidate.confirmedAt = flaw === undefined ? now : NEVER;
    candidate.askAt = now + replica.standing.electionTimeoutMs;
    this.#onAnswer();
  }

  #flawIn(id: NodeId, { applied, reaches }: Candidacy): string | undefined {
    if (applied === undefined || reaches === undefined) return undefined;
    const { replica } = this.#parts;
    const { electionTimeoutMs } = replica.standing;
    if (replica.lagAfter(applied).ms > electionTimeoutMs) return "applies entries too slowly";
    // A majority would elect it, but the rest and their callers would have no leader.
    const served = replica
      .status()
      .peers.filter((one) => one.match > 0 && isHeard(this.#parts, one));
    const lost = served.map((one) => one.id).filter((one) => one !== id && !reaches.includes(one));
    return lost.length === 0 ? undefined : `doesn't reach ${listed(lost)}`;
  }
}

/** The leader's peers that vote and will go on voting: by priority, then by length of log. */
export function rankedVoters(
  { replica, priorities }: ExchangeParts,
  { peers }: ReplicaStatus,
): readonly { readonly peer: PeerStatus; readonly priority: number }[] {
  return peers
    .filter(({ id }) => partOf(replica.members, id) === "voter")
    .map((peer) => ({ peer, priority: priorities.of(peer.id) ?? 0 }))
    .sort((one, other) => other.priority - one.priority || other.peer.match - one.peer.match);
}

/** Why a transfer to this peer would take long or fail; undefined if it keeps up. */
export function lagOf(parts: Pick<ExchangeParts, "replica">, peer: PeerStatus): string | undefined {
  const { replica } = parts;
  if (!isHeard(parts, peer)) return "doesn't answer";
  const isClose = replica.lagAfter(peer.match).ms <= replica.standing.electionTimeoutMs / 2;
  return peer.flow === "stream" && isClose ? undefined : "hasn't caught up";
}

function isHeard({ replica }: Pick<ExchangeParts, "replica">, { heardMsAgo }: PeerStatus): boolean {
  const { heartbeatMs, electionTimeoutMs } = replica.standing;
  return heardMsAgo <= heartbeatMs + electionTimeoutMs / 2;
}
