/** How a member reaches the other members. */

import { CallError, type OperatorRequest } from "@holdfast/library";
import type { NodeId } from "@holdfast/raft";
import type { Replica } from "@holdfast/replica";
import { numberOf } from "@holdfast/replica";
import type { MemberReplica } from "../basics/member-replica.ts";

/** What a node needs of its host to call other members. */
export interface PeerAccess {
  /** Returns 32 random bits. */
  readonly random: () => number;
  /** Sends a request as it is, like `callMember`. Rejects with `CallError`. */
  readonly call: (address: string, request: OperatorRequest) => Promise<unknown>;
  /** SHA-256 in hexadecimal digits. */
  readonly hash: (text: string) => string;
  /** The common name of a certificate is not a user, so only members are served. */
  readonly ignoresCertificateNames?: boolean | undefined;
}

export const NO_PEERS: PeerAccess = {
  random: () => 0,
  hash: () => "",
  call: () => Promise.reject(new CallError("NOT_REACHED", "This member has no network")),
};

/** Where that member can be called. Empty if this one doesn't know. */
export function addressOf(
  replica: Pick<Replica<unknown>, "members" | "announcedBy">,
  id: NodeId,
): string {
  const { nodes } = replica.members;
  const recorded = nodes.find((node) => numberOf(node.id) === numberOf(id))?.address ?? "";
  // After `update`, the record has an address to which it has yet to move.
  return replica.announcedBy(id) || recorded;
}

/** The other members, first those that are connected. */
export function othersOf(replica: MemberReplica): readonly NodeId[] {
  const self = replica.coreStatus().id;
  return replica.members.nodes
    .flatMap(({ id }) => (id === self ? [] : id))
    .sort((a, b) => Number(replica.reaches(b)) - Number(replica.reaches(a)));
}
