/**
 * Keeps `replace` from costing the majority. The old directory is refused at once, but its vote
 * counts until the new one has caught up. Only a majority of all voters can let the new one in, so
 * the other voters must be that majority.
 */

import type { NodeId } from "@holdfast/raft";
import { type Clock, numberOf, type Replica } from "@holdfast/replica";
import { hasVote } from "./member-changes.ts";
import { MembersError } from "./members-error.ts";

type Leader = Pick<Replica<unknown>, "members" | "status" | "isDurable" | "standing">;

/**
 * Throws `MembersError` if this leader needs the voter for its majority. A member may have failed a
 * moment ago, so only answers since the call count. It waits for them for an election timeout, or
 * until `pause` resolves with false.
 */
export async function checkReplaceable(
  replica: Leader,
  number: NodeId,
  clock: Clock,
  pause: () => Promise<boolean>,
): Promise<void> {
  const began = clock.now();
  const isTarget = (id: NodeId): boolean => numberOf(id) === number;
  while (replica.status().role === "leader" && hasVote(replica.members, number)) {
    const waitedMs = clock.now() - began;
    // An answer may have been in flight at the call, so only the later half of the wait counts.
    const healthy = healthyWithin(replica, waitedMs / 2);
    const rest = healthy.filter((id) => !isTarget(id));
    const sides = [replica.members.voters, replica.members.outgoing];
    if (sides.every((side) => side.length === 0 || isMajority(rest, side))) return;
    if (waitedMs < replica.standing.electionTimeoutMs && (await pause())) continue;
    // The cluster loses nothing with a voter that is silent or can't store.
    if (!sides.flat().some((id) => isTarget(id) && healthy.includes(id))) return;
    throw new MembersError(
      `Member ${number} is running, and the cluster has no majority without it: ` +
        "first start or repair the other voters, or add one",
      "unreachable",
    );
  }
}

/** The members that can store data and have answered within this time, with the leader. */
function healthyWithin(replica: Leader, ms: number): readonly NodeId[] {
  const { id: own, peers } = replica.status();
  // The core takes all peers as heard at its election.
  const answered = peers.filter(({ match, flow }) => match > 0 || flow === "snapshot");
  const heard = answered.filter(({ heardMsAgo }) => heardMsAgo < ms).map(({ id }) => id);
  return [own, ...heard].filter((id) => replica.isDurable(id));
}

function isMajority(some: readonly NodeId[], voters: readonly NodeId[]): boolean {
  return 2 * voters.filter((id) => some.includes(id)).length > voters.length;
}
