/** The messages between a benchmark and its server processes. */

import type { NodeId } from "@holdfast/raft";

export const COMMAND_BYTES = 256;

/** From the benchmark to a server. */
export type Request =
  /** The first request: the addresses of all servers. */
  | { readonly kind: "join"; readonly addresses: Readonly<Record<NodeId, string>> }
  | { readonly kind: "whoLeads" }
  | { readonly kind: "cpu" }
  /** Measures writes with a sync in the server's directory, without the replica. */
  | { readonly kind: "sync"; readonly durationMs: number }
  /** Asks for the number of events that are missing in the trace. */
  | { readonly kind: "dropped" }
  | { readonly kind: "load"; readonly clients: number; readonly durationMs: number };

/** From a server: `listening` at the start, then one answer to each request. */
export type Answer =
  | { readonly kind: "listening"; readonly address: string }
  | { readonly kind: "joined" }
  | { readonly kind: "leads"; readonly leader: NodeId }
  /** Processor time of the whole process so far, in µs. */
  | { readonly kind: "used"; readonly cpuUs: number }
  | { readonly kind: "synced"; readonly tookMs: readonly number[] }
  | { readonly kind: "missing"; readonly events: number }
  | LoadAnswer
  | { readonly kind: "failed"; readonly message: string };

export interface LoadAnswer {
  readonly kind: "loaded";
  /** Latency of each successful proposal, in ms. */
  readonly latenciesMs: readonly number[];
  readonly tookMs: number;
  readonly failures: number;
}
