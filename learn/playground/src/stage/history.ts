/** What happened in a run, as plain data. Times are in ms since the cluster was founded. */

import type { Index, NodeId, RaftEvent, Role, Term } from "@holdfast/raft";
import type { TraceMessage } from "@holdfast/trace";
import type { Move } from "./move.ts";

/** An entry of a log. */
export interface Cell {
  readonly term: Term;
  /** Empty for Raft's own entries, such as the one that begins a term. */
  readonly letter: string;
}

/** `stopped`: the replica has stopped itself, because of an error. */
export type Status = "up" | "starting" | "killed" | "unplugged" | "stopped";

/** What a leader knows of another member's log (Fig. 2). */
export interface Peer {
  readonly id: NodeId;
  readonly nextIndex: Index;
  readonly matchIndex: Index;
}

/** A member from `at` until its next state. Without a process, it is what its files hold. */
export interface MemberState {
  readonly at: number;
  readonly id: NodeId;
  readonly status: Status;
  readonly role: Role["kind"];
  readonly term: Term;
  readonly vote: NodeId;
  readonly isVoteOnDisk: boolean;
  readonly log: readonly Cell[];
  /** The log is on disk up to here. */
  readonly durable: Index;
  readonly commit: Index;
  /** Empty unless it leads. */
  readonly peers: readonly Peer[];
  readonly isHeld: boolean;
  /** The code of the error, if it is `stopped`. */
  readonly failure: string;
}

/** Anything that takes time. `endAt` is undefined until it ends. */
export interface Span {
  readonly at: number;
  readonly endAt: number | undefined;
}

export interface Flight extends Span {
  readonly message: TraceMessage;
  readonly entries: readonly Cell[];
  /** The writes among its entries. */
  readonly letters: string;
  readonly isLost: boolean;
}

/** A write to the log, until its fsync ends or the process does. */
export interface Sync extends Span {
  readonly id: NodeId;
}

/** A request of the client. */
export interface Call extends Span {
  readonly kind: "write" | "read";
  readonly id: NodeId;
  /** A write's letter. For a read, those that were acknowledged when it began. */
  readonly letters: string;
  /** Valid once it has ended. `unknown`: there was no answer, so a write may or may not count. */
  readonly outcome: "ok" | "refused" | "unknown";
  /** The letters that a read returned. */
  readonly found: string;
}

/** A member has decided on a request for its vote, or has won an election. */
export type Ballot = { readonly at: number; readonly id: NodeId } & Extract<
  RaftEvent,
  { readonly kind: "voted" | "refused-vote" | "became-leader" }
>;

/** Each list is in the order of `at`. */
export interface History {
  readonly members: readonly NodeId[];
  readonly end: number;
  /** Of all events and packets up to `end`. */
  readonly hash: string;
  readonly moves: readonly Move[];
  readonly states: readonly MemberState[];
  /** Without heartbeats whose answer is no news, and without repetitions of a lost packet. */
  readonly flights: readonly Flight[];
  readonly syncs: readonly Sync[];
  readonly calls: readonly Call[];
  readonly ballots: readonly Ballot[];
}

/** A record that is still being filled in. */
export type Draft<T> = { -readonly [K in keyof T]: T[K] };
