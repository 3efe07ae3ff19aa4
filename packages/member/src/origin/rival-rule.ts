/**
 * Decides which of several restored clusters stays (restore-3). Users of etcd restore on each
 * member. Here each of those members is then a cluster of its own, and the others are its rivals.
 *
 * Both sides order their claims alike. A claim gets stronger with time, so an outdated answer can
 * delay the decision, but doesn't make both sides give way.
 */

/** A restored cluster has never had a leader; serves with one member; or has further members. */
const STAGES = ["held", "alone", "grown"] as const;

/** About a cluster that continues another. Version 0.6 gives only the first three fields. */
export interface Restored {
  /** The id of the earlier cluster. */
  readonly from: number;
  /** The last entry that was taken from the earlier cluster. */
  readonly index: number;
  readonly stage: (typeof STAGES)[number];
  /** A caller has written since the restore, or may have. */
  readonly hasWrites?: boolean;
  /** The members that have a directory. */
  readonly size?: number;
  /** The member that answers is the leader. */
  readonly isLeader?: boolean;
}

export interface Claim extends Restored {
  readonly clusterId: number;
  /** Of the member that answers. */
  readonly number: number;
}

/** The rival that `own` must give way to, in a deployment that has this many addresses. */
export function winnerOver(own: Claim, others: readonly Claim[], hosts: number): Claim | undefined {
  const { size = 1 } = own;
  // What outranks a majority of the deployment that has writes can only be a stranger.
  if (size > 1 && 2 * size > hosts && hasWrites(own)) return undefined;
  const [best] = others
    .filter(({ from, clusterId }) => from === own.from && clusterId !== own.clusterId)
    // The remnant of a lost cluster must stop neither several members nor one with writes.
    .filter(
      (one) => one.isLeader === true || (size === 1 && !(hasWrites(own) && (one.size ?? 1) > 1)),
    )
    .sort(byClaim);
  return best !== undefined && byClaim(best, own) < 0 ? best : undefined;
}

export function hasWrites(claim: Restored): boolean {
  return claim.hasWrites ?? claim.stage !== "held";
}

/** The value comes from the network, and may be anything. */
export function isClaim(value: unknown): value is Claim {
  const { from, index, clusterId, number, size = 1, stage } = Object(value);
  const numbers = [from, index, clusterId, number, size];
  return numbers.every(Number.isSafeInteger) && STAGES.includes(stage);
}

/** The one to keep first. */
function byClaim(one: Claim, other: Claim): number {
  return (
    Number(hasWrites(other)) - Number(hasWrites(one)) ||
    STAGES.indexOf(other.stage) - STAGES.indexOf(one.stage) ||
    (one.size === undefined || other.size === undefined ? 0 : other.size - one.size) ||
    other.index - one.index ||
    other.clusterId - one.clusterId
  );
}
