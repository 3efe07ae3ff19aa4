/** The result of a run. */

import type { NodeId } from "@holdfast/raft";

/** The first failure of a run, which also ends it. */
export interface Failure {
  /** Constant text that identifies the failed check. */
  readonly check: string;
  /** The check with its values. */
  readonly message: string;
  /** Virtual time, in ms. */
  readonly at: number;
  /** 0 if no single node is concerned. */
  readonly node: NodeId;
  readonly stack: string;
}

/** Statistics of a run, summed over all nodes and restarts. */
export interface RunFigures {
  /** Size of the cluster. */
  readonly nodes: number;
  readonly events: number;
  readonly simulatedMs: number;
  /** Faults that took effect, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  readonly operations: { readonly ok: number; readonly failed: number; readonly unknown: number };
  /** Highest committed index, elections won, and processes started. */
  readonly committed: number;
  readonly elections: number;
  readonly starts: number;
  readonly packets: number;
  readonly bytes: number;
  readonly syncs: number;
  /**
   * Time from the healing until there was a leader, until a command was committed, and until all
   * nodes had caught up; in longest election timeouts.
   */
  readonly recovery?: {
    readonly leader: number;
    readonly commit: number;
    readonly caughtUp: number;
  };
}

/** The result of a run. */
export interface Outcome {
  readonly failure: Failure | undefined;
  /** Hash of all events. Equal plans and code give equal hashes on every machine. */
  readonly hash: string;
  readonly figures: RunFigures;
  /** The `sometimes` marks and `maybe` points that were reached. */
  readonly marks: readonly string[];
  /** How often a documented limit has excused a check, by the name of the exemption. */
  readonly exempted?: Readonly<Record<string, number>>;
}
