/**
 * The content of a recorded trace: a header, then events. Format: docs/internals/trace-format.md.
 */

import type { EntryKind, Index, Input, NodeId, RaftEvent, Role, Term } from "@holdfast/raft";
import type { TraceMessage, TraceRun } from "./trace-message.ts";

export const TRACE_FORMAT = "holdfast-trace";
/** Increases when kinds or fields change. Readers support this version and all earlier ones. */
export const TRACE_VERSION = 3;

/** The first line of a recording. */
export interface TraceHeader {
  readonly format: typeof TRACE_FORMAT;
  readonly version: number;
  /** Source of the recording: a simulated cluster, one node in production, or the course suite. */
  readonly kind: "sim" | "node" | "lab";
  /** Ids of all nodes in the cluster, sorted. */
  readonly nodes: readonly NodeId[];
  /** Unit of all times. */
  readonly unit: "ms";
  /**
   * Wall clock time when `at` was 0, in ms since 1970. Used to align recordings of several nodes.
   * Absent in virtual time.
   */
  readonly wallMs?: number;
  /** Reproduces the run, with the code that recorded it. */
  readonly seed?: string;
  /** The plan of a simulated run, as JSON. */
  readonly plan?: object;
}

/** A position in the log, written as `index^term`. */
export interface TracePlace {
  readonly index: Index;
  readonly term: Term;
}

/** Fields of every event. */
export interface TraceStamp {
  /** Time in ms: virtual, or monotonic since the process started. */
  readonly at: number;
  /** Number of this event in its recording. Increases, but may skip numbers. */
  readonly no: number;
  /** The node that the event concerns; 0 if it isn't a single node. */
  readonly node: NodeId;
  /** Identifies one run of the node's process. Increases with every start. 0 if `node` is 0. */
  readonly life: number;
  /** Number of the event that caused this one, if known. */
  readonly cause?: number;
}

/** Fields of every event that a node records about itself: its status at that time. */
export interface TraceStatus {
  readonly currentTerm: Term;
  readonly role: Role["kind"];
}

/** The content of a write. */
export interface TraceWrite {
  /** Number of the write, from 1 since the node started. */
  readonly write: number;
  readonly hardState?: { readonly term: Term; readonly vote: NodeId };
  readonly snapshot?: TracePlace;
  /** First index to truncate; 0 for none. */
  readonly truncateFrom: Index;
  readonly entries: readonly TraceRun[];
  readonly bytes: number;
  /** Last index to compact; 0 for none. */
  readonly compactTo: Index;
  /** Number of messages that wait for this write. */
  readonly thenSend: number;
}

/** Events of a node, in addition to those of the core. */
export type NodeAction =
  | {
      readonly kind: "opened";
      readonly voters: readonly NodeId[];
      readonly vote: NodeId;
      /** The log has the entries after `start` up to `last`. */
      readonly start: TracePlace;
      readonly last: TracePlace;
      readonly commit: Index;
    }
  | { readonly kind: "closed" }
  | { readonly kind: "failed"; readonly code: string; readonly message: string }
  /** The core gets an input other than a message. */
  | {
      readonly kind: "input";
      readonly input: Exclude<Input["kind"], "received">;
      /**
       * Index, write number or number of commands, depending on the input. 0 if it has none of
       * these.
       */
      readonly value: number;
      readonly peer?: NodeId;
      readonly bytes?: number;
      readonly ok?: boolean;
    }
  /** `id` is present only if the network numbers its packets. */
  | { readonly kind: "sent"; readonly id?: number; readonly message: TraceMessage }
  | { readonly kind: "received"; readonly id?: number; readonly message: TraceMessage }
  | ({ readonly kind: "write-begun" } & TraceWrite)
  | ({ readonly kind: "write-durable" } & TraceWrite)
  | {
      readonly kind: "applied";
      readonly index: Index;
      readonly term: Term;
      readonly entry: EntryKind;
      readonly bytes: number;
      /** CRC-32 of the payload. */
      readonly hash: number;
    }
  /** The state machine restored its state from this snapshot. */
  | { readonly kind: "restored"; readonly index: Index; readonly term: Term }
  /** A local snapshot is durable. */
  | { readonly kind: "snapshot-taken"; readonly index: Index }
  /** The core's next deadline; absent if there is none. */
  | { readonly kind: "timer-set"; readonly deadline?: number };

/** Events that are only visible from outside the nodes. */
export type WorldAction =
  | { readonly kind: "crashed"; readonly power: boolean }
  | { readonly kind: "paused" }
  | { readonly kind: "resumed" }
  | { readonly kind: "lost"; readonly id: number; readonly why: string }
  /** Packet `id` is a copy of packet `of`. */
  | { readonly kind: "repeated"; readonly id: number; readonly of: number }
  | {
      readonly kind: "disk";
      readonly operation: string;
      readonly name: string;
      /** `ok`, or the error code. */
      readonly result: string;
    }
  /** A fault of the plan begins or ends. */
  | {
      readonly kind: "fault";
      readonly fault: string;
      readonly id: number;
      readonly phase: "begins" | "ends";
      readonly about: string;
    }
  | {
      readonly kind: "client-called";
      readonly client: number;
      readonly call: number;
      readonly operation: string;
    }
  | {
      readonly kind: "client-returned";
      readonly client: number;
      readonly call: number;
      readonly outcome: "ok" | "failed" | "unknown";
      readonly result: string;
    }
  /** A check failed. */
  | { readonly kind: "invariant"; readonly check: string; readonly message: string }
  /** A mark in the code was reached. */
  | { readonly kind: "mark"; readonly mark: string }
  | { readonly kind: "note"; readonly text: string }
  /** Number of events missing here because the recorder's buffer was full. */
  | { readonly kind: "dropped"; readonly count: number };

export type TraceEvent =
  | (TraceStamp & TraceStatus & (RaftEvent | NodeAction))
  | (TraceStamp & WorldAction);

export type TraceKind = TraceEvent["kind"];

/** A header and its events. */
export interface Recording {
  readonly header: TraceHeader;
  readonly events: readonly TraceEvent[];
  /** The last line was truncated, as the process died while writing it. It is not in `events`. */
  readonly isCut: boolean;
}
