/** `member.members`: the public form of `Membership`, which has the rules. */

import { shown } from "@holdfast/library";
import {
  type MemberChange,
  type MemberInfo,
  MembersError,
  type Membership,
} from "@holdfast/member";
import type { NodeId } from "@holdfast/raft";
import { checkObject } from "../settings/check-options.ts";

/**
 * Who belongs to the cluster, and how to change that. Changes reject with `MembersError`.
 *
 * @example
 * ```ts
 * await member.members.add(4, "db4.example:7101");
 * for (const { id, part, address } of member.members.list()) console.log(id, part, address);
 * ```
 */
export interface ClusterMembers {
  /** The members as this node knows them. */
  list(): readonly MemberInfo[];
  /**
   * Adds a node. Start it with this id and an empty directory, and with the address of a member in
   * its options. It votes once it has caught up; with `votes: false` only after `promote`.
   */
  add(
    id: NodeId,
    address: string,
    options?: { readonly votes?: boolean | undefined },
  ): Promise<void>;
  /**
   * Removes a node, which may be down. Resolves when it no longer votes, so that it can be shut
   * down. A voter can't be removed while another member is still joining.
   */
  remove(id: NodeId): Promise<void>;
  /** Gives a learner a vote. Refused unless it runs and has caught up. */
  promote(id: NodeId): Promise<void>;
  /**
   * Records the address to which a node will move with its directory. At its next start, the
   * address in its options is recorded.
   */
  update(id: NodeId, address: string): Promise<void>;
  /**
   * Lets an empty directory take the place of this node at once, also at another address. Only for
   * a node that won't come back: its directory is refused from now on. Rejects if the node is
   * running, and the other voters are not a majority without it.
   */
  replace(id: NodeId, address?: string): Promise<void>;
  /**
   * Sets the priority of a running member, until its next start: then its option counts again.
   * Resolves when that member has it. Leadership moves later, as the option `priority` describes.
   */
  setPriority(id: NodeId, priority: number): Promise<void>;
  /**
   * Hands leadership over to this node, or to the one with the highest priority and the most
   * complete log. Resolves when it leads. A member with a higher priority takes over again later.
   */
  lead(id?: NodeId): Promise<void>;
  /**
   * Makes all members take the state of this one, and set theirs aside: for members that differ.
   * Resolves when this member has it. Also rejects with `NotDone` or `Unknown`; calling it again
   * does no harm.
   *
   * With `file`, they take a state or a store that this member has set aside in its folder
   * `differing`. It lacks the commands that were applied since.
   */
  adopt(id: NodeId, options?: { readonly file?: string | undefined }): Promise<void>;
  /** The configurations that a change would go through. Changes nothing. */
  plan(change: Exclude<MemberChange, { readonly do: "lead" }>): readonly string[];
  /**
   * Resolves when the change is recorded in the log, a removed member no longer votes, or another
   * node leads. Rejects with
   * {@link MembersError} or `CallError`.
   */
  change(change: MemberChange): Promise<void>;
}

/** Checks the arguments of these calls, and passes the calls on to `Membership`. */
export class MembersHandle implements ClusterMembers {
  readonly #membership: Membership;

  constructor(membership: Membership) {
    this.#membership = membership;
  }

  list(): readonly MemberInfo[] {
    return this.#membership.list();
  }

  async add(
    id: NodeId,
    address: string,
    options: { readonly votes?: boolean | undefined } = {},
  ): Promise<void> {
    checkObject(options, ["votes"]);
    await this.change({ do: "add", id, address, ...options });
  }

  remove(id: NodeId): Promise<void> {
    return this.change({ do: "remove", id });
  }

  promote(id: NodeId): Promise<void> {
    return this.change({ do: "promote", id });
  }

  update(id: NodeId, address: string): Promise<void> {
    return this.change({ do: "update", id, address });
  }

  replace(id: NodeId, address?: string): Promise<void> {
    return this.change({ do: "replace", id, ...(address !== undefined && { address }) });
  }

  setPriority(id: NodeId, priority: number): Promise<void> {
    return this.#membership.setPriority(id, priority);
  }

  lead(id?: NodeId): Promise<void> {
    return this.change({ do: "lead", ...(id !== undefined && { id }) });
  }

  async adopt(id: NodeId, options: { readonly file?: string | undefined } = {}): Promise<void> {
    checkObject(options, ["file"]);
    const { file } = options;
    if (file !== undefined && typeof file !== "string") {
      throw new MembersError(`The file must be a name or a path, got ${shown(file)}`);
    }
    await this.#membership.adopt(id, file);
  }

  plan(change: Exclude<MemberChange, { readonly do: "lead" }>): readonly string[] {
    return this.#membership.plan(change);
  }

  change(change: MemberChange): Promise<void> {
    return this.#membership.change(change);
  }
}
