/** How the parts of a member call the other members. */

import type { OperatorRequest } from "@holdfast/cluster/internal";
import type { NodeId } from "@holdfast/raft";

export interface PeerCalls {
  /** The other members, first those that are connected. */
  others(): readonly NodeId[];
  /** Calls another member, and gives it at least `limitMs`. Rejects with `CallError`. */
  ask(id: NodeId, request: OperatorRequest, limitMs: number): Promise<unknown>;
}
