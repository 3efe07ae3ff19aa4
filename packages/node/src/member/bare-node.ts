/** What a program sees of a bare node, which runs a machine over bytes and has no store. */

import type { Index } from "@holdfast/raft";
import type { Applied, CallOptions, Machine, OutcomeUnknownError } from "@holdfast/replica";
import type { NodeEvent } from "../observing/event-log.ts";
import type { NodeStatus } from "../observing/node-status.ts";
import type { ClusterMembers } from "./members.ts";

/** A running node with the state machine `M` and its results `R`. Created by `openNode`. */
export interface HoldfastNode<R, M extends Machine<R> = Machine<R>> extends AsyncDisposable {
  /** The members of the cluster. */
  readonly members: ClusterMembers;
  /**
   * Proposes a command, on any node. Resolves once this node has applied it. Rejects with
   * `NotCommittedError` (never applied), `OutcomeUnknownError` (may or may not be applied) or
   * `ResultLostError` (applied). `signal` and `timeoutMs` (default 5000) end the wait. What became
   * of the command then is what `outcome` returns.
   */
  propose(command: Uint8Array, options?: CallOptions): Promise<Applied<R>>;
  /**
   * Makes an unknown outcome certain: pass the error of `propose`. Ends like `propose` would have,
   * as soon as the cluster knows. After `NotCommittedError` it is safe to propose it again.
   * Rejects with `OutcomeUnknownError` only if the node stops, or the cluster has forgotten the
   * command.
   */
  outcome(error: OutcomeUnknownError): Promise<Applied<R>>;
  /**
   * Calls `look` with the state machine, on any node, and resolves with what it returns. The state
   * includes every command that was acknowledged anywhere before this call. `look` must not change
   * the state or keep a reference to it. Rejects with `NotCommittedError`; it is always safe to ask
   * again.
   */
  ask<T>(look: (machine: M) => T, options?: CallOptions): Promise<T>;
  /**
   * Calls `look` with the state machine of this node at once, even without a leader, and returns
   * what it returns. The state may be old: see {@link ask}. `look` must not change it or keep a
   * reference. Throws `NotCommittedError` while the node joins a cluster, or doesn't know which
   * state it had before its start.
   */
  peek<T>(look: (machine: M) => T): T;
  /** Takes a snapshot of the current state. Resolves with its index once it is on disk. */
  snapshot(): Promise<Index>;
  /** Returns plain data about this node. `trouble` says why it can't be relied on, if so. */
  status(): NodeStatus;
  /** What is wrong with this node and why, in sentences for people. Empty if all is well. */
  explain(): readonly string[];
  /**
   * What happens to this node from now on: elections, snapshots, problems and their ends. Ends when
   * the node is closed or `signal` is aborted.
   */
  events(options?: {
    readonly signal?: AbortSignal | undefined;
  }): AsyncIterableIterator<Readonly<NodeEvent>>;
  /** Measurements in the text format of Prometheus. See `docs/reference/metrics.md`. */
  metrics(): string;
  /**
   * Stops accepting commands, hands leadership over, and waits up to the longest election timeout
   * for pending commands and reads. Then finishes queued disk writes, closes all connections and
   * releases the directory. Further calls return the same promise.
   */
  close(): Promise<void>;
}
