/**
 * The types of the core that have more fields than the guide shows, with only the guide's fields.
 * The other fields are the core's own state, or inputs that only Holdfast's own driver may give.
 */

import type {
  Entry,
  HardState,
  Index,
  Members,
  Message,
  NodeId,
  NodeRecord,
  RaftConfig,
  SnapshotMeta,
  Term,
} from "@holdfast/raft";

/** A member, from `createRaft`. Only `step` and `takeEffects` change it. */
export interface Raft {
  /** Its options. They are constant, except that `founded` sets `id` and `members`. */
  readonly config: RaftConfig;
  /** The latest term that it has seen. */
  readonly term: Term;
  /** The highest index that it knows to be committed. */
  readonly commit: Index;
  /** Its role in that term. A member whose role is `leader` may already have been replaced. */
  readonly role: { readonly kind: "follower" | "pre-candidate" | "candidate" | "leader" };
  /** `members` are the newest ones in its log, which may not be committed yet. */
  readonly log: { readonly members: Members };
}

/** Everything that can happen to a member. `step` takes one input at a time. */
export type Input =
  /** A message arrived from a peer. */
  | { readonly kind: "received"; readonly message: Message }
  /** The time of `deadlineOf` has come. Early ticks do no harm. */
  | { readonly kind: "tick" }
  /** Append these commands to the log. */
  | { readonly kind: "propose"; readonly commands: readonly Uint8Array[] }
  /**
   * Confirm that this node still leads, so that a client can read (thesis §6.4). `id` comes back in
   * `Effects.reads` or `Effects.failedReads`; each read has its own.
   */
  | { readonly kind: "read"; readonly id: number }
  /** All writes up to and including `seq` are on disk. */
  | { readonly kind: "persisted"; readonly seq: number }
  /** The state machine has applied all entries up to `index`. */
  | { readonly kind: "applied"; readonly index: Index }
  /**
   * The application has a durable snapshot as of `index`, so the log up to there can be
   * compacted (§7).
   */
  | { readonly kind: "snapshot-taken"; readonly index: Index }
  /** The driver has checked a complete incoming snapshot; `ok` if it is undamaged. */
  | {
      readonly kind: "snapshot-checked";
      readonly index: Index;
      readonly term: Term;
      readonly ok: boolean;
    }
  /** A chunk requested in `Effects.sendChunks` can't be read. */
  | { readonly kind: "snapshot-unreadable"; readonly to: NodeId; readonly index: Index }
  /**
   * A node that started without members has learned which cluster it belongs to: its id there, and
   * the members at the beginning of the log.
   */
  | { readonly kind: "founded"; readonly id: NodeId; readonly members: Members }
  /**
   * Make these nodes the voters and learners of the cluster. The change takes several steps; any
   * later leader continues it.
   */
  | {
      readonly kind: "change-members";
      readonly voters: readonly NodeId[];
      readonly learners: readonly NodeId[];
      readonly nodes: readonly NodeRecord[];
    }
  /** Hand leadership over to this voter, or to the one with the most complete log. */
  | { readonly kind: "transfer"; readonly to?: NodeId | undefined }
  /**
   * The transport reports that unanswered messages to this peer are probably lost. With `isDown`,
   * its process has probably ended: if it is the leader, the pre-vote starts early.
   */
  | { readonly kind: "unreachable"; readonly peer: NodeId; readonly isDown?: boolean | undefined };

/** What the driver read from disk. */
export interface Restored {
  readonly hardState: HardState;
  /** The newest valid snapshot. It is at or after the start of the log. */
  readonly snapshot: SnapshotMeta | undefined;
  /** The entry before the first one in `entries`. Index and term are 0 if nothing was compacted. */
  readonly start: { readonly index: Index; readonly term: Term };
  readonly entries: readonly Entry[];
  /** Any number. Nodes with the same seed still draw different timeouts. */
  readonly random: number;
}
