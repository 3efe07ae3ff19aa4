/**
 * The first node of a restored cluster, while it is still the only member. If it was started with a
 * list, it calls the other nodes in it, and adds them when they turn out to be empty (restore-2).
 * It stops if one of them was restored too, as each would be a cluster of its own (restore-3).
 *
 * Every node of a restored cluster also watches for the cluster that its data came from
 * (restore-11). That rule is in `member/src/origin`, and gets its facts from here.
 */

import type { NodeId } from "@holdfast/raft";
import type { Core } from "../driver/core.ts";
import type { Entrance } from "./entrance.ts";
import type { MeetingOptions } from "./founding-meeting.ts";
import type { Answer, Hello } from "./hello.ts";
import { RestoredTwiceError } from "./identity-errors.ts";
import { isNumber, joinedId, nameOf } from "./node-id.ts";
import { isSameAddress } from "./same-address.ts";

type RestoredCore = Pick<Core, "raft" | "step" | "fail">;

/** What the watch for the earlier cluster needs of a node. */
export interface RestoredNode {
  readonly isRestored: boolean;
  readonly isUnused: boolean;
  readonly addresses: readonly string[];
  readonly electionTimeoutMaxMs: number;
  fail(error: Error): void;
}

/** One caller that answers is enough, because it names the other voters. */
const CALLERS_MAX = 8;

const KEEP_ONE =
  "keep its directory, and start the others with empty directories, so that they join it; if one " +
  "has served calls already, keep that one";

export class RestoredFounder {
  readonly #entrance: Entrance;
  readonly #options: MeetingOptions;
  readonly #core: RestoredCore;
  readonly #others: readonly NodeId[];
  /** The addresses of members of other clusters that expect a member here, the latest last. */
  #callers: readonly string[] = [];
  #onFounded: (() => void) | undefined;

  constructor(options: MeetingOptions, core: RestoredCore, entrance: Entrance) {
    const { identity, members } = options;
    this.#options = options;
    this.#core = core;
    this.#others = members.filter((id) => id !== identity.number && isNumber(id));
    this.#entrance = entrance;
  }

  /**
   * Whether the cluster continues another one. Up to release 0.4, a restore left no origin, only a
   * founder without an address. That is too weak a sign to stop a cluster that has grown since.
   */
  get isRestored(): boolean {
    const { origin, founders = [] } = this.#options.identity.founding ?? {};
    if (origin !== undefined) return true;
    return founders.length === 1 && founders[0]?.address === "" && this.#entrance.isLoneFounder;
  }

  get isUnused(): boolean {
    return this.#entrance.isUnused;
  }

  /** Where a node with a list may meet members of the earlier cluster. */
  get addresses(): readonly string[] {
    const recorded = this.#core.raft.log.members.nodes.map(({ address }) => address);
    return [...Object.values(this.#options.addresses), ...recorded, ...this.#callers];
  }

  get electionTimeoutMaxMs(): number {
    return this.#core.raft.config.electionTimeoutMaxMs;
  }

  fail(error: Error): void {
    this.#core.fail(error);
  }

  /**
   * Starts the watch if the cluster is a restored one, and returns its promise. An empty directory
   * may yet join such a cluster or restore a backup, and starts the watch then.
   */
  watch(start: () => Promise<void>): Promise<void> | undefined {
    if (this.#options.identity.founding !== undefined) return this.isRestored ? start() : undefined;
    this.#onFounded = () => void this.watch(start);
    return undefined;
  }

  /** Called in each upkeep. */
  follow(): void {
    const entrance = this.#entrance;
    // If the other members are removed again, they must stay out.
    if (entrance.is("restored") && !entrance.isLoneFounder) entrance.moveTo({ kind: "member" });
    const onFounded = this.#onFounded;
    if (onFounded === undefined || this.#options.identity.founding === undefined) return;
    this.#onFounded = undefined;
    onFounded();
  }

  /** A member of another cluster has called. The list of this node may not name any of them. */
  calledBy({ address, place }: Hello, ownAddress: string): void {
    if (![place?.address, place?.listed].some((one = "") => isSameAddress(one, ownAddress))) return;
    this.#callers = [...new Set([...this.#callers, address])].slice(-CALLERS_MAX);
  }

  /** Whether this is such a node, and its list has others. */
  get isAlone(): boolean {
    const isRestored = this.#entrance.is("held") || this.#entrance.is("restored");
    return isRestored && this.#others.length > 0 && this.#entrance.isLoneFounder;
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

  /** A node that stops must not have added any other, so it first waits until all have answered. */
  answered(peer: NodeId, { verdict, hello }: Answer, haveAllAnswered: boolean): void {
    if (!this.isAlone) return;
    if (verdict === "restored-too") {
      this.#entrance.moveTo({ kind: "leaving" });
      this.#options.clock.soon(() => this.#core.fail(new RestoredTwiceError(peer, KEEP_ONE)));
    } else if (verdict === "newcomer" && this.awaits(hello) && haveAllAnswered) this.#addOthers();
  }

  /**
   * Asks for all nodes in the list as voters, without directories. Each gets its place like any
   * added node (identity-7). If the core refuses, the next answer of an empty node tries again.
   */
  #addOthers(): void {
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
