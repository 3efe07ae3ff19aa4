/**
 * In the API of a node, ids are the numbers in the option `peers`. A node that has replaced another
 * has a longer id in the cluster, but the same number.
 */

import type { RaftEvent } from "@holdfast/raft";
import type { InternalStatus, ReplicaStatus } from "@holdfast/replica";
import { numberOf, numbersOf } from "@holdfast/replica";

export function numberedEvent(event: RaftEvent): RaftEvent {
  switch (event.kind) {
    case "became-follower":
    case "leader-known":
      return { ...event, leader: numberOf(event.leader) };
    case "voted":
    case "refused-vote":
      return { ...event, candidate: numberOf(event.candidate) };
    case "refused-append":
    case "refused-message":
      return { ...event, from: numberOf(event.from) };
    case "peer-state":
    case "peer-removed":
      return { ...event, peer: numberOf(event.peer) };
    case "transfer-began":
    case "transfer-failed":
      return { ...event, to: numberOf(event.to) };
    case "members-changed":
      return {
        ...event,
        voters: numbersOf(event.voters),
        outgoing: numbersOf(event.outgoing),
        learners: numbersOf(event.learners),
        goal: numbersOf(event.goal),
      };
    default:
      return event;
  }
}

export function numberedStatus({ troubleCode: _, ...status }: InternalStatus): ReplicaStatus {
  const { id, leader, refusedBy, peers } = status;
  return {
    ...status,
    id: numberOf(id),
    leader: numberOf(leader),
    refusedBy: numbersOf(refusedBy),
    peers: numbered(peers, "id"),
  };
}

/**
 * Replaces the ids in `field`. While one node replaces another, both have the same number; only the
 * new one, which has the higher id, is kept.
 */
export function numbered<K extends string, T extends { readonly [Key in K]: number }>(
  list: readonly T[],
  field: K,
): readonly T[] {
  const sorted = list.toSorted((a, b) => a[field] - b[field]);
  const byNumber = new Map(sorted.map((one) => [numberOf(one[field]), one]));
  return [...byNumber].map(([number, one]) => ({ ...one, [field]: number }));
}
