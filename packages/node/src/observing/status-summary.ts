/** The status that `holdfast status` shows, served on the peer port and over HTTP. */

import type { NodeStatus } from "./node-status.ts";
import { sentence } from "./sentences.ts";

/** The fields are those of `GET /status`. */
export interface StatusSummary
  extends Pick<
    NodeStatus,
    "id" | "clusterId" | "state" | "role" | "term" | "leader" | "upMs" | "commit" | "applied"
  > {
  /** Where it listens for peers. Absent in older releases. */
  readonly peerAddress?: string;
  readonly trouble?: string;
  readonly snapshotFailure?: string;
  readonly explanation: readonly string[];
  readonly log: {
    readonly first: number;
    readonly last: number;
    readonly durable: number;
    readonly bytes: number;
  };
  readonly snapshot: { readonly index: number; readonly bytes: number } | null;
}

export function summaryOf(status: NodeStatus, explanation: readonly string[]): StatusSummary {
  const { id, trouble, snapshotFailure, snapshotIndex: index } = status;
  return {
    id,
    clusterId: status.clusterId,
    peerAddress: status.address,
    state: status.state,
    ...(trouble !== undefined && { trouble: sentence(id, trouble) }),
    ...(snapshotFailure !== undefined && { snapshotFailure }),
    explanation,
    role: status.role,
    term: status.term,
    leader: status.leader,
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
  };
}
