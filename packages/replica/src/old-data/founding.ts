/** Release fc882c7 had no founding: each node was given the id of its cluster, and its members. */

import type { NodeId } from "@holdfast/raft";
import { JOINED_ID_MIN } from "../basics/node-id.ts";
import type { Founding } from "../store/founding.ts";

/** For the old cluster id 0, which means "no cluster" today. */
const CLUSTER_0 = 2 ** 48 - 1;

/**
 * The founding record that all nodes of such a cluster arrive at without meeting. It has no
 * addresses, because their options may differ in these; the first leader adds them.
 */
export function derivedFounding(clusterId: number, voters: readonly NodeId[]): Founding {
  return {
    clusterId: clusterId === 0 ? CLUSTER_0 : clusterId,
    founders: voters.map((id) => ({ id, storeId: derivedStoreId(id), address: "" })),
  };
}

export function derivedStoreId(id: NodeId): number {
  return JOINED_ID_MIN + id;
}
