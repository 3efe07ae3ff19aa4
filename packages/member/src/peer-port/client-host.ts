/** What a member must offer, so that it can serve clients. */

import type { Leader, OperatorRequest } from "@holdfast/library";
import type { Index } from "@holdfast/raft";
import type { Member } from "../create-member.ts";

export interface ClientHost {
  /** 0 while the member has no cluster yet. */
  readonly clusterId: number;
  /** The id of the cluster that this one was restored or recovered from. */
  readonly originId?: number | undefined;
  /** Where the members can be reached, `host:port`. */
  readonly members: readonly string[];
  /** Whether the member knows the leader. Otherwise clients go to another member. */
  readonly isLed: boolean;
  /** It follows another member, but has no space for the log. Clients go elsewhere then too. */
  readonly isFull?: boolean;
  /** How far a follower has got, and how far its leader, if it knows. Undefined on the leader. */
  readonly progress?:
    | { readonly applied: Index; readonly leaderCommit: Index | undefined }
    | undefined;
  /** See `Standing`. Clients must use other members then. */
  readonly isRemoved?: boolean;
  /** Where clients that make many calls should go. An address is one of `members`. */
  readonly leader: Leader;
  /** Undefined on a member without a declared machine, which serves only operators. */
  readonly cluster: ServedCluster | undefined;
  /**
   * Answers an operator, with a value of the codec or with chunks of bytes. `isTrusted` says that
   * the caller has a certificate or is on this machine. `check` throws once the caller is no longer
   * served, which a member may learn while it waits: call it before each attempt at a change.
   */
  operate(request: OperatorRequest, isTrusted: boolean, check?: () => void): Promise<unknown>;
}

/** Machine and store, for the clients of a member. */
export type ServedCluster = Pick<Member, "application" | "store" | "calls" | "unsent">;
