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
export class ClusterMembers {
  readonly #membership: Membership;

  /** @internal */
  constructor(membership: Membership) {
    this.#membership = membership;
  }

  /** The members as this node knows them. */
  list(): readonly MemberInfo[] {
    return this.#membership.list();
  }

  /**
   * Adds a node. Start it with this id and an empty directory, and with the address of a member in
   * its options. It votes once it has caught up; with `votes: false` only after `promote`.
   */
  async add(
    id: NodeId,
    address: string,
    options: { readonly votes?: boolean | undefined } = {},
  ): Promise<void> {
    checkObject(options, ["votes"]);
    await this.change({ do: "add", id, address, ...options });
  }

  /**
   * Removes a node, which may be down. Resolves when it no longer votes, so that it can be shut
   * down. A voter can't be removed while another member is still joining.
   */
  remove(id: NodeId): Promise<void> {
    return this.change({ do: "remove", id });
  }

  /** Gives a learner a vote. Refused unless it runs and has caught up. */
  promote(id: NodeId): Promise<void> {
    return this.change({ do: "promote", id });
  }

  /**
   * Records the address to which a node will move with its directory. At its next start, the
   * address in its options is recorded.
   */
  update(id: NodeId, address: string): Promise<void> {
    return this.change({ do: "update", id, address });
  }

  /**
   * Lets an empty directory take the place of this node at once, also at another address. Only for
   * a node that won't come back: its directory is refused from now on. Rejects if the node is
   * running, and the other voters are not a majority without it.
   */
  replace(id: NodeId, address?: string): Promise<void> {
    return this.change({ do: "replace", id, ...(address !== undefined && { address }) });
  }

  /**
   * Sets the priority of a running member, until its next start: then its option counts again.
   * Resolves when that member has it. Leadership moves later, as the option `priority` describes.
   */
  setPriority(id: NodeId, priority: number): Promise<void> {
    return this.#membership.setPriority(id, priority);
  }

  /**
   * Hands leadership over to this node, or to the one with the highest priority and the most
   * complete log. Resolves when it leads. A member with a higher priority takes over again later.
   */
  lead(id?: NodeId): Promise<void> {
    return this.change({ do: "lead", ...(id !== undefined && { id }) });
  }

  /**
   * Makes all members take the state of this one, and set theirs aside: for members that differ.
   * Resolves when this member has it. Also rejects with `NotDone` or `Unknown`; calling it again
   * does no harm.
   *
   * With `file`, they take a state or a store that this member has set aside in its folder
   * `differing`. It lacks the commands that were applied since.
   */
  async adopt(id: NodeId, options: { readonly file?: string | undefined } = {}): Promise<void> {
    checkObject(options, ["file"]);
    const { file } = options;
    if (file !== undefined && typeof file !== "string") {
      throw new MembersError(`The file must be a name or a path, got ${shown(file)}`);
    }
    await this.#membership.adopt(id, file);
  }

  /** The configurations that a change would go through. Changes nothing. */
  plan(change: Exclude<MemberChange, { readonly do: "lead" }>): readonly string[] {
    return this.#membership.plan(change);
  }

  /**
   * Resolves when the change is recorded in the log, a removed member no longer votes, or another
   * node leads. Rejects with
   * {@link MembersError} or `CallError`.
   */
  change(change: MemberChange): Promise<void> {
    return this.#membership.change(change);
  }
}
