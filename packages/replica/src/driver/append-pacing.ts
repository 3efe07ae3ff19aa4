/**
 * Lets entries wait briefly on their way to a follower that the quorum doesn't need.
 *
 * With three members, one follower is enough to commit. The other one still wakes up, syncs and
 * answers for each lone write, which is a quarter of the cluster's CPU time. So if a follower's
 * last acknowledgment came after the commit, its next entries are sent together. The newest of them
 * leaves at the same time as for the other followers, so a follower that has become the faster one
 * is needed again. To the protocol, this is only a slower network
 * (docs/decisions/0007-message-pacing.md).
 */

import type { AppendRequest, AppendResponse, Index, NodeId, Raft } from "@holdfast/raft";

/** If the follower that the quorum needs stalls, a commit is delayed by at most this time. */
const DELAY_MS_MAX = 5;

interface Pace {
  /** Its last acknowledgment of entries came after they were committed. */
  isLate: boolean;
  /** When the last entries were sent without a delay, and the commit index that they carried. */
  sentAt: number;
  commit: Index;
}

type Follower = Extract<Raft["role"], { readonly kind: "leader" }>["peers"][number];

export class AppendPacing {
  /** A follower whose callers wait for the entries of this turn. The driver clears it. */
  awaitedBy: NodeId | undefined;
  readonly #raft: Raft;
  /** The core has a new object for each follower in each term, so nothing here gets stale. */
  readonly #paces = new WeakMap<Follower, Pace>();

  constructor(raft: Raft) {
    this.#raft = raft;
  }

  /** Call this before the core gets the response. */
  note({ from, accepted, index }: AppendResponse): void {
    const follower = this.#find(from);
    // The answer to a heartbeat acknowledges nothing new.
    if (follower === undefined || !accepted || index <= follower.match) return;
    const pace = this.#paces.get(follower);
    if (pace !== undefined) pace.isLate = index <= this.#raft.commit;
  }

  /** How long a request with entries may wait for later ones, in ms. Call this once for each. */
  delayOf({ to, commit }: AppendRequest): number {
    const follower = this.#find(to);
    if (follower === undefined) return 0;
    const { now, config } = this.#raft;
    const pace = this.#paces.get(follower);
    if (pace === undefined) {
      this.#paces.set(follower, { isLate: false, sentAt: now, commit });
      return 0;
    }
    const delayMs = Math.min(DELAY_MS_MAX, config.commitIndexDelayMs);
    const hasCallers = follower.awaited > pace.commit || now < follower.watchedUntil;
    if (hasCallers) this.awaitedBy = to;
    if (pace.isLate && !hasCallers && now < pace.sentAt + delayMs) return delayMs;
    pace.sentAt = now;
    pace.commit = commit;
    return 0;
  }

  #find(id: NodeId): Follower | undefined {
    const { role } = this.#raft;
    if (role.kind === "leader") for (const peer of role.peers) if (peer.id === id) return peer;
    return undefined;
  }
}
