/** The basic types: terms, indexes, node ids and log entries (paper §5.3). */

/** A leadership period; 0 before the first election (§5.1). A safe integer. */
export type Term = number;

/**
 * A position in the log (§5.3). The first entry has index 1; 0 is before the log. A safe integer.
 */
export type Index = number;

/** Identifies a server. A positive safe integer that is never reused. */
export type NodeId = number;

/** The id of no node: no vote was cast, or no leader is known. */
export const NO_NODE: NodeId = 0;

/**
 * What an entry is for: `command` is for the state machine, `noop` starts a leader's term (§8),
 * `members` holds a configuration (§6), and `service` is a command of the replica itself, such as
 * one that opens a session. The state machine sees only commands.
 */
export type EntryKind = "command" | "noop" | "members" | "service";

/** One position of the log. Immutable, because the log, messages and writes share it. */
export interface Entry {
  readonly index: Index;
  readonly term: Term;
  /**
   * Log time in whole ms: how long the cluster has been led so far, not a date (log-time-1). Never
   * less than in the entry before.
   */
  readonly time: number;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
  /** Only in entries of the kind `members`, whose `data` is empty. */
  readonly members?: Members | undefined;
}

/** What must survive a crash along with the log: the paper's currentTerm and votedFor (Fig. 2). */
export interface HardState {
  readonly term: Term;
  /** The candidate this node voted for in `term`, or {@link NO_NODE}. */
  readonly vote: NodeId;
}

/** Who has which part in the cluster. All lists are sorted and without duplicates. */
export interface MemberLists {
  /**
   * The servers that vote on leaders and entries. Empty only on a node that doesn't know its
   * cluster yet.
   */
  readonly voters: readonly NodeId[];
  /**
   * The voters before the change that is under way. If there are any, the configuration is joint:
   * every decision also needs their majority (thesis §4.3).
   */
  readonly outgoing: readonly NodeId[];
  /**
   * Servers that receive the log without voting. A voter in this list keeps receiving the log when
   * it has lost its vote.
   */
  readonly learners: readonly NodeId[];
  /** The voters that were requested, while there is a step left to take; otherwise empty. */
  readonly goal: readonly NodeId[];
}

/** A configuration of the cluster (§6, thesis §4). */
export interface Members extends MemberLists {
  /** The index of the entry with the latest request; 0 for the founders. */
  readonly version: Index;
  /** What the cluster knows about its nodes, sorted by id. The core only passes it on. */
  readonly nodes: readonly NodeRecord[];
}

/** What the cluster records about a node. */
export interface NodeRecord {
  readonly id: NodeId;
  /** The id of its data directory; 0 if it is not known. */
  readonly storeId: number;
  /** A name for people, which can move to the node's replacement; may be empty. */
  readonly name: string;
  /** Where it was reachable, as `host:port`; may be empty. */
  readonly address: string;
}

/** Identifies a snapshot: it replaces the log up to and including `index` (§7). */
export interface SnapshotMeta {
  readonly index: Index;
  readonly term: Term;
  /** The log time of the entry at `index`. */
  readonly time: number;
  /** The members as of `index`. */
  readonly members: Members;
}

export const EMPTY: Uint8Array = new Uint8Array(0);

/**
 * Overhead per entry in bytes, added to its data in every limit. Roughly what the wire and disk
 * formats add.
 */
export const ENTRY_OVERHEAD_BYTES = 16;

/** The size of an entry in bytes, as byte limits count it. */
export function entryBytes(entry: Entry): number {
  return entry.data.length + ENTRY_OVERHEAD_BYTES;
}

/** Whether `value` can be an index, a term or a counter: a safe integer from 0. */
export function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/** Whether `value` can be a node id: a safe integer from 1. */
export function isNodeId(value: number): boolean {
  return Number.isSafeInteger(value) && value > 0;
}
