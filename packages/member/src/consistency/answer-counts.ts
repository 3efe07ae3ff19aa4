/**
 * Counts the commands that this member has acknowledged to its callers, and those that its state
 * has refused or that have thrown. In a dispute, an operator chooses a state by these figures, so
 * they are kept for the time since this member last agreed with each of its peers.
 */

import type { NodeId } from "@holdfast/raft";

export interface Counts {
  /** The calls that have succeeded for callers of this member, by command, or else by "". */
  readonly acknowledged: ReadonlyMap<string, number>;
  /** The commands that were refused or have thrown here, whichever member has answered them. */
  readonly failed: number;
}

export const NO_COUNTS: Counts = { acknowledged: new Map(), failed: 0 };

export class AnswerCounts {
  readonly #acknowledged = new Map<string, number>();
  #failed = 0;
  /** By peer: the totals at the beginning of the last round in which it has agreed. */
  readonly #agreed = new Map<NodeId, Counts>();
  /** The totals at the last adoption, for the peers that haven't agreed since. */
  #adopted: Counts | undefined;

  /** A copy of the totals of this process. */
  get totals(): Counts {
    return { acknowledged: new Map(this.#acknowledged), failed: this.#failed };
  }

  noteAcknowledged(name: string): void {
    this.#acknowledged.set(name, (this.#acknowledged.get(name) ?? 0) + 1);
  }

  noteFailed(): void {
    this.#failed++;
  }

  /** These peers had the same state in the round that began with these totals. */
  noteAgreement(peers: readonly NodeId[], totals: Counts): void {
    for (const id of peers) this.#agreed.set(id, totals);
  }

  /** All members have one state now. */
  noteAdoption(): void {
    this.#agreed.clear();
    this.#adopted = this.totals;
  }

  /**
   * The counts since this member last agreed with all of these peers. Undefined if that was before
   * its restart, and an earlier process `hasAnswered`.
   */
  since(peers: readonly NodeId[], hasAnswered: boolean): Counts | undefined {
    const known = peers.map((id) => this.#agreed.get(id) ?? this.#adopted);
    if (hasAnswered && known.includes(undefined)) return undefined;
    const bases = known.map((base) => base ?? NO_COUNTS);
    const growth = (total: number, before: (base: Counts) => number): number =>
      total - Math.min(total, ...bases.map(before));
    const calls = Array.from(this.#acknowledged, ([name, total]) => {
      return [name, growth(total, ({ acknowledged }) => acknowledged.get(name) ?? 0)] as const;
    });
    return {
      acknowledged: new Map(calls.filter(([, count]) => count > 0)),
      failed: growth(this.#failed, ({ failed }) => failed),
    };
  }
}
