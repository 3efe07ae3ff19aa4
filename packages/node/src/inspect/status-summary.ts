/** The status that `holdfast status` shows, served on the peer port and over HTTP. */

import type { MemberInfo } from "@holdfast/member";
import type { NodeStatus } from "../observing/node-status.ts";
import { sentence } from "../observing/sentences.ts";
import type { LogPage, StatusPage } from "./status-page.ts";

/** The part of `GET /status` that a node has even without a store. */
export interface StatusSummary extends Omit<StatusPage, "log" | "store" | "peers" | "commits"> {
  readonly log: Omit<LogPage, "runs">;
}

export function summaryOf(
  status: NodeStatus,
  explanation: readonly string[],
  members: readonly MemberInfo[],
): StatusSummary {
  const { id, trouble, snapshotFailure, priority, handOver, snapshotIndex: index } = status;
  return {
    id,
    clusterId: status.clusterId,
    peerAddress: status.address,
    members,
    ...(status.versions && { versions: status.versions }),
    state: status.state,
    ...(trouble !== undefined && { trouble: sentence(id, trouble) }),
    ...(snapshotFailure !== undefined && { snapshotFailure }),
    explanation,
    ...(status.conditions && { conditions: status.conditions }),
    role: status.role,
    ...(priority !== undefined && { priority }),
    ...(handOver !== undefined && { handOver: sentence(id, handOver) }),
    ...(status.rollout && { rollout: sentence(id, status.rollout) }),
    term: status.term,
    leader: status.leader,
    ...(status.spareVoters !== undefined && { spareVoters: status.spareVoters }),
    upMs: Math.round(status.upMs),
    commit: status.commit,
    applied: status.applied,
    log: {
      first: status.logStart + 1,
      last: status.lastIndex,
      durable: status.durable,
      bytes: status.walBytes,
    },
    snapshot: index === 0 ? null : { index, bytes: status.snapshotBytes },
    usesPacks: status.usesPacks,
  };
}
