/**
 * Ends a replacement whose new directory has disappeared (identity-15). Until the new directory has
 * caught up, the old one is still the voter, and no other change of voters can complete. So the
 * leader puts the old one back into the goal. That takes no vote from any node.
 */

import type { Members, NodeId, Raft } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import { Backoff } from "../backoff.ts";
import { numberOf } from "../basics/node-id.ts";
import type { Network } from "../ports.ts";
import type { Core } from "../turn/core.ts";

/** A voter that is leaving, and the learner with the same number that will get its vote. */
export interface Replacement {
  readonly old: NodeId;
  readonly next: NodeId;
}

type Acknowledgments = Pick<Network, "acknowledgedMsAgo">;

/** What the leader remembers of a directory whose replacement it has withdrawn. */
interface Withdrawn {
  readonly id: NodeId;
  readonly pauses: Backoff;
  /** When it may be tried again, even if it hasn't shown that it reaches this node. */
  retryAt: number;
  /** Doubles whenever it turns out to have been only slow, so that it succeeds in the end. */
  patienceMs: number;
}

/** A longer `replaceAfterMs` protects the old directory, which a withdrawal doesn't endanger. */
const PATIENCE_MS_MAX = 60_000;
/** A node whose connection works may only be waiting for its disk, so it gets more time. */
const CONNECTED_FACTOR = 4;
const GROWTH_MAX = 16;

export class Withdrawals {
  readonly #core: Pick<Core, "raft" | "now" | "step">;
  readonly #network: Acknowledgments;
  readonly #replaceAfterMs: number;
  /** By the number of the member. */
  readonly #withdrawn = new Map<NodeId, Withdrawn>();
  /** Each refused request causes a call of `update`, so the next one must wait. */
  #requestAt = 0;

  constructor(
    core: Pick<Core, "raft" | "now" | "step">,
    network: Acknowledgments,
    replaceAfterMs: number,
  ) {
    this.#core = core;
    this.#network = network;
    this.#replaceAfterMs = replaceAfterMs;
  }

  /** Called often. */
  update(): void {
    const { raft } = this.#core;
    if (raft.role.kind !== "leader" || raft.log.members.goal.length === 0) return;
    if (raft.now < this.#requestAt) return;
    const gone = replacementsIn(raft.log.members).filter(({ next }) => {
      const patienceMs = this.#of(next)?.patienceMs ?? this.#patienceMs;
      return silenceMsOf(raft, this.#network, next) > patienceMs;
    });
    if (gone.length === 0) return;
    this.#requestAt = raft.now + raft.config.heartbeatMs;
    if (!this.#withdraw(gone)) return;
    for (const { next } of gone) this.#pause(next);
  }

  /** Whether the leader must wait before it tries this directory again. */
  isPaused(id: NodeId): boolean {
    return this.#core.now() < (this.#of(id)?.retryAt ?? Number.NEGATIVE_INFINITY);
  }

  /** This directory has reached this node over a connection of its own. */
  heard(id: NodeId): void {
    const withdrawn = this.#withdrawn.size === 0 ? undefined : this.#of(id);
    if (withdrawn === undefined || !this.isPaused(id)) return;
    withdrawn.retryAt = Number.NEGATIVE_INFINITY;
    withdrawn.patienceMs = Math.min(2 * withdrawn.patienceMs, GROWTH_MAX * this.#patienceMs);
  }

  /** Longer than an election, after which a new leader has yet to reach all nodes. */
  get #patienceMs(): number {
    const leastMs = 2 * this.#core.raft.config.electionTimeoutMaxMs;
    return Math.max(leastMs, Math.min(this.#replaceAfterMs, PATIENCE_MS_MAX));
  }

  #of(id: NodeId): Withdrawn | undefined {
    const withdrawn = this.#withdrawn.get(numberOf(id));
    return withdrawn?.id === id ? withdrawn : undefined;
  }

  #pause(id: NodeId): void {
    const patienceMs = this.#patienceMs;
    const pauses = new Backoff(this.#core, patienceMs, GROWTH_MAX * patienceMs);
    const withdrawn = this.#of(id) ?? { id, pauses, retryAt: 0, patienceMs };
    withdrawn.retryAt = this.#core.now() + withdrawn.pauses.next();
    this.#withdrawn.set(numberOf(id), withdrawn);
  }

  #withdraw(gone: readonly Replacement[]): boolean {
    const { voters, learners, goal, nodes, version } = this.#core.raft.log.members;
    const isKept = (id: NodeId): boolean => gone.every(({ next }) => next !== id);
    assert(voters.every(isKept), "withdrawals: a new directory votes already");
    const request = (wanted: readonly NodeId[]) =>
      this.#core.step({
        kind: "change-members",
        voters: wanted,
        learners: learners.filter((id) => isKept(id) && !wanted.includes(id)),
        nodes: nodes.filter(({ id }) => isKept(id)),
        ifVersion: version,
      });
    const result = request([...goal.filter(isKept), ...gone.map(({ old }) => old)]);
    if (result.ok || result.reason !== "members-unsafe") return result.ok;
    // The goal also removes a voter, which the majority needs if the new directory doesn't come.
    return request([...new Set([...voters, ...goal.filter(isKept)])]).ok;
  }
}

/** The replacements that wait for their new directory. A joint configuration completes without. */
export function replacementsIn({ voters, goal }: Members): readonly Replacement[] {
  const leaving = voters.filter((id) => !goal.includes(id));
  return goal.flatMap((next) => {
    const old = leaving.find((id) => numberOf(id) === numberOf(next));
    return old === undefined || voters.includes(next) ? [] : [{ old, next }];
  });
}

/**
 * For how long the leader hasn't heard this node, in ms; 0 on other nodes. Time counts less while
 * the node's process still acknowledges what it gets.
 */
export function silenceMsOf(raft: Raft, network: Acknowledgments, id: NodeId): number {
  const { role, now, config } = raft;
  const peer = role.kind === "leader" ? role.peers.find((one) => one.id === id) : undefined;
  const acknowledgedMsAgo = network.acknowledgedMsAgo?.(id) ?? Number.POSITIVE_INFINITY;
  const isConnected = acknowledgedMsAgo <= config.electionTimeoutMaxMs;
  return (now - (peer?.heardAt ?? now)) / (isConnected ? CONNECTED_FACTOR : 1);
}
