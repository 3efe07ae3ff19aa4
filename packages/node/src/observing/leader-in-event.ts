/** Finds out from the events of a node which node leads. */

import { NO_NODE, type NodeId, type RaftEvent, type Term } from "@holdfast/raft";

/** The leader and its term, for events of node `id` that contain them. */
export function leaderIn(
  event: RaftEvent,
  id: NodeId,
): { readonly term: Term; readonly leader: NodeId } | undefined {
  if (event.kind === "became-leader") return { term: event.term, leader: id };
  if (event.kind !== "became-follower" && event.kind !== "leader-known") return undefined;
  return event.leader === NO_NODE ? undefined : { term: event.term, leader: event.leader };
}
