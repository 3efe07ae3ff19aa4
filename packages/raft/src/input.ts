/**
 * Everything that can happen to a node. Only `step`, which takes one input and the time, changes
 * a `Raft`.
 */

import type { Index, Members, NodeId, NodeRecord, Term } from "./entry.ts";
import type { Message } from "./message.ts";

export type Input =
  /** A message arrived from a peer. */
  | { readonly kind: "received"; readonly message: Message }
  /** The time of `deadlineOf` has come. Early ticks do no harm. */
  | {
      readonly kind: "tick";
      /**
       * @internal A leader prefers these voters, the best first, whenever it chooses its successor
       * in the rest of its term.
       */
      readonly successors?: readonly NodeId[];
    }
  /** Append these commands to the log. */
  | {
      readonly kind: "propose";
      readonly commands: readonly Uint8Array[];
      /** @internal The replica's commands are `service`, which `commandBytesMax` doesn't limit. */
      readonly entryKind?: "command" | "service";
      /**
       * @internal The peer that forwarded the commands learns at once when they are committed.
       * Without commands, it learns of every commit at once for an election timeout.
       */
      readonly forwardedBy?: NodeId;
      /** @internal The commands are small and can't wait, so `uncommittedBytesMax` is ignored. */
      readonly isUrgent?: boolean;
    }
  /**
   * Confirm that this node still leads, so that a client can read (thesis §6.4). `id` comes back in
   * `Effects.reads` or `Effects.failedReads`; each read has its own.
   */
  | {
      readonly kind: "read";
      readonly id: number;
      /** @internal The peer that asks. It followed this node after the read had begun (reads-7). */
      readonly from?: NodeId | undefined;
    }
  /** All writes up to and including `seq` are on disk. */
  | { readonly kind: "persisted"; readonly seq: number }
  /** The state machine has applied all entries up to `index`. */
  | { readonly kind: "applied"; readonly index: Index }
  /**
   * The application has a durable snapshot as of `index`, so the log up to there can be
   * compacted (§7).
   */
  | {
      readonly kind: "snapshot-taken";
      readonly index: Index;
      /**
       * @internal The entries after this index are kept: with them an older snapshot can replace
       * this one if it is damaged. The newest snapshot can be stepped again with a higher value.
       */
      readonly neededAfter?: Index;
      /** @internal The log time at `index`. It is needed if that entry is unloaded. */
      readonly time?: number;
    }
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
      /** @internal The change is refused if other members were requested since this version. */
      readonly ifVersion?: Index;
    }
  /** Hand leadership over to this voter, or to the one with the most complete log. */
  | { readonly kind: "transfer"; readonly to?: NodeId | undefined }
  /**
   * The transport reports that unanswered messages to this peer are probably lost. With `isDown`,
   * its process has probably ended: if it is the leader, the pre-vote starts early.
   */
  | { readonly kind: "unreachable"; readonly peer: NodeId; readonly isDown?: boolean | undefined };

/** The result of a step. A refusal is a normal outcome, not a failure of the node. */
export type StepResult =
  | { readonly ok: true; readonly first: Index; readonly last: Index; readonly term: Term }
  | { readonly ok: false; readonly reason: Refusal; readonly detail: string };

/**
 * - `not-leader`: this node isn't the leader; propose on another one.
 * - `too-much-uncommitted`: too many bytes are waiting to be committed; try again soon.
 * - `too-large`: a command exceeds `commandBytesMax`; don't try again.
 * - `malformed`: the fields of a message contradict each other, or it is for another node.
 * - `transferring`: the leader is handing over; try again soon.
 * - `no-successor`: no voter can take over at the moment.
 * - `members-busy`: an earlier change of the members must complete first; try again soon.
 * - `members-changed`: the members are no longer those of `ifVersion`; read them again.
 * - `members-unsafe`: a majority of the requested voters can't be reached.
 * - `impossible`: a valid message that no correct peer would send now.
 */
export type Refusal =
  | "not-leader"
  | "too-much-uncommitted"
  | "too-large"
  | "malformed"
  | "transferring"
  | "no-successor"
  | "members-busy"
  | "members-changed"
  | "members-unsafe"
  | "impossible";
