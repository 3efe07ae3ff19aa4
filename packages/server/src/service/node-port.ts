/** The interface between the HTTP server and a replicated node. */

import type { Applied, CallOptions, ReplicaStatus, TermRun } from "@holdfast/replica";
import type { EventLog } from "holdfast/internal";
import type { NodeStatus } from "holdfast/replica";

export type ReplicatedStatus = ReplicaStatus & Pick<NodeStatus, "upMs" | "traffic">;

/** A node of the cluster, as its HTTP server uses it. */
export interface ReplicatedNode<R> {
  /**
   * Resolves once this node has applied the command. Rejects with `NotCommittedError` (never
   * applied) or `OutcomeUnknownError`.
   */
  propose(command: Uint8Array, options: CallOptions): Promise<Applied<R>>;
  /**
   * Calls `look` once the state machine of this node has everything that any node had acknowledged
   * before. Rejects with `NotCommittedError`.
   */
  ask<T>(look: () => T, options: CallOptions): Promise<T>;
  /** Calls `look` at once. Throws `NotCommittedError` if the node has no state to show yet. */
  peek<T>(look: () => T): T;
  /** About the log time now, in ms. */
  readonly logTimeMs: number;
  status(): ReplicatedStatus;
  /** The terms of the entries in the log, oldest first. */
  termRuns(): readonly TermRun[];
  /** What is wrong with the node, in sentences. */
  explain(): readonly string[];
  /** Measurements in the text format of Prometheus. */
  metrics(): string;
  /** What has happened to the node. */
  readonly eventLog: EventLog;
  close(): Promise<void>;
}
