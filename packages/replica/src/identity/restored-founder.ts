/**
 * The first node of a restored cluster, while it is still the only member. If it was started with a
 * list, it calls the other nodes in it, and adds them when they turn out to be empty (restore-2).
 * It stops if one of them was restored too, as each would be a cluster of its own (restore-3).
 */

import type { NodeId } from "@holdfast/raft";
import { receiversOf } from "@holdfast/raft/internal";
import type { Core } from "../driver/core.ts";
import type { MeetingOptions } from "./founding-meeting.ts";
import type { Hello } from "./hello.ts";
import { isNumber, joinedId, nameOf } from "./node-id.ts";
import { isSameAddress } from "./same-address.ts";

export class RestoredFounder {
  readonly #options: MeetingOptions;
  readonly #core: Pick<Core, "raft" | "step">;
  readonly #others: readonly NodeId[];
  /** It stops, or its cluster has had other members. If those are removed, they must stay out. */
  #isOver = false;

  constructor(options: MeetingOptions, core: Pick<Core, "raft" | "step">) {
    this.#options = options;
    this.#core = core;
    this.#others = options.members.filter((id) => id !== options.identity.number && isNumber(id));
  }

  /** Whether this is such a node, and its list has others. */
  get isAlone(): boolean {
    const { founding, nodeId } = this.#options.identity;
    if (this.#isOver || founding?.origin === undefined) return false;
    this.#isOver = receiversOf(this.#core.raft.log.members).some((id) => id !== nodeId);
    return !this.#isOver && this.#others.length > 0 && founding.founders[0]?.id === nodeId;
  }

  /** Whether the sender is an empty directory that this node will add. */
  awaits({ from, address, founding }: Hello): boolean {
    const listed = this.#options.addresses[from] ?? "";
    return this.isAlone && founding === undefined && isSameAddress(listed, address);
  }

  /** Whether the sender, which has another cluster, continues the same one as this node's. */
  isRival({ founding }: Hello): boolean {
    const own = this.#options.identity.founding?.origin;
    return own !== undefined && founding?.origin?.clusterId === own.clusterId;
  }

  /** Another restored cluster has answered, so this node is about to stop. */
  giveWay(): void {
    this.#isOver = true;
  }

  /**
   * Asks for all nodes in the list as voters, without directories. Each gets its place like any
   * added node (identity-7). If the core refuses, the next answer of an empty node tries again.
   */
  addOthers(): void {
    const { identity, addresses } = this.#options;
    const { nodes, version } = this.#core.raft.log.members;
    const added = this.#others.map((number) => ({
      id: joinedId(number, identity.newId()),
      storeId: 0,
      name: nameOf(number),
      address: addresses[number] ?? "",
    }));
    const all = [...nodes, ...added].sort((a, b) => a.id - b.id);
    const voters = all.map(({ id }) => id);
    this.#core.step({
      kind: "change-members",
      voters,
      learners: [],
      nodes: all,
      ifVersion: version,
    });
  }
}
