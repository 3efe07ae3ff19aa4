/**
 * Notices that a backup was restored on several replicas (restore-3). Each of them is then a
 * cluster of one, and without a list they never call each other.
 */

import { receiversOf } from "@holdfast/raft/internal";
import { RestoredTwiceError } from "@holdfast/replica";
import type { DiscoveringNode } from "@holdfast/replica/internal";
import { ANSWER_MS } from "./obstacles.ts";
import type { Who } from "./who.ts";

const GROWN = Number.MAX_SAFE_INTEGER;

/** For the answer to `who`. `upMs` is the time since the start of this replica. */
export function restoredOf(
  { identity, raft }: DiscoveringNode,
  upMs: number,
): Pick<Who, "restored"> {
  const from = identity.founding?.origin?.clusterId;
  if (from === undefined) return {};
  const isAlone = identity.nodeId === identity.number && receiversOf(raft.log.members).length <= 1;
  return { restored: { from, seniorityMs: isAlone ? Math.floor(upMs) : GROWN } };
}

/** The replica that has started later gives way, since the other may have acknowledged writes. */
export function stopIfRestoredTwice(
  node: DiscoveringNode,
  { clusterId, restored: own }: Who,
  neighbors: readonly Who[],
): void {
  if (own === undefined || own.seniorityMs === GROWN) return;
  const rival = neighbors.find(
    ({ restored, ...other }) =>
      restored?.from === own.from &&
      other.clusterId !== clusterId &&
      // An answer may be that old. If both have started at about the same time, both may stop.
      restored.seniorityMs > own.seniorityMs - ANSWER_MS,
  );
  if (rival !== undefined) node.fail(new RestoredTwiceError(rival.number));
}
