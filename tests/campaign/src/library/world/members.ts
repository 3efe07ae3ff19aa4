/** An operator's requests for other members. */

import type { Members, NodeRecord } from "@holdfast/raft";
import type { Replica } from "@holdfast/replica";
import {
  decodeIdentity,
  foundingMembers,
  IDENTITY_NAME,
  JOINED_ID_MIN,
  joinedId,
  nameOf,
  numberOf,
} from "@holdfast/replica";
import type { World } from "./world.ts";

/** The replicas that run, and believe that they lead. */
export function leadersOf(world: World): readonly Replica<unknown>[] {
  return world.programs.flatMap(({ member, isAwake }) => {
    const replica = member?.parts?.replica;
    return isAwake && replica?.status().role === "leader" ? [replica] : [];
  });
}

/** The numbers of the voters, once the change in flight is complete. */
export function wantedVoters({ voters, goal }: Members): readonly number[] {
  return (goal.length > 0 ? goal : voters).map(numberOf);
}

/** Takes the numbers of members. After a disaster, new ones get a place as from `member add`. */
export function changeMembers(
  world: World,
  replica: Replica<unknown>,
  voters: readonly number[],
  learners: readonly number[],
): void {
  if (!world.hasJoiners) {
    const identity = world.hosts[numberOf(replica.status().id) - 1]?.disk?.bytesOf(IDENTITY_NAME);
    const { nodes } = foundingMembers(identity && decodeIdentity(IDENTITY_NAME, identity).founding);
    replica.request({ kind: "change-members", voters, learners, nodes });
    return;
  }
  const { members } = replica;
  // One that is leaving is still a member, and keeps its id.
  const current = [...members.outgoing, ...members.voters, ...members.learners, ...members.goal];
  const nodes: NodeRecord[] = [...members.nodes];
  const idOf = (number: number): number => {
    const known = current.findLast((id) => numberOf(id) === number && !world.retired.has(id));
    if (known !== undefined) return known;
    const id = joinedId(number, JOINED_ID_MIN * world.dice.between(1, 2 ** 16 - 1));
    nodes.push({ id, storeId: 0, name: nameOf(number), address: String(number) });
    return id;
  };
  const ids = { voters: voters.map(idOf), learners: learners.map(idOf) };
  replica.request({ kind: "change-members", ...ids, nodes: nodes.sort((a, b) => a.id - b.id) });
}
