/**
 * The first node of a restored cluster, while it is still the only member. If it was started with a
 * list, it calls the other nodes in it, and adds them when they turn out to be empty (restore-2).
 * It stops if one of them was restored too, as each would be a cluster of its own (restore-3). With
 * discovery, it holds no election until the survey has shown that no other cluster is there.
 *
 * Every node of a restored cluster also watches for the cluster that its data came from
 * (restore-11). That rule is in `member/src/origin`, and gets its facts from here.
 */

import type { NodeId } from "@holdfast/raft";
import { holdElectionUntil, receiversOf } from "@holdfast/raft/internal";
import type { Core } from "../driver/core.ts";
import type { MeetingOptions } from "./founding-meeting.ts";
import type { Answer, Hello } from "./hello.ts";
import { RestoredTwiceError } from "./identity-errors.ts";
import { isNumber, joinedId, nameOf } from "./node-id.ts";
import { isSameAddress } from "./same-address.ts";

type RestoredCore = Pick<Core, "raft" | "now" | "step" | "fail">;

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
  /** It has never led its cluster, and waits for `release`. */
  isHeld = false;
  readonly #options: MeetingOptions;
  readonly #core: RestoredCore;
  readonly #others: readonly NodeId[];
  /** It stops, or its cluster has had other members. If those are removed, they must stay out. */
  #isOver = false;
  /** The addresses of members of other clusters that expect a member here, the latest last. */
  #callers: readonly string[] = [];
  #onFounded: (() => void) | undefined;

  constructor(options: MeetingOptions, core: RestoredCore) {
    const { identity, members, neighborhood } = options;
    this.#options = options;
    this.#core = core;
    this.#others = members.filter((id) => id !== identity.number && isNumber(id));
    if (neighborhood !== undefined) this.hold();
  }

  /**
   * Whether the cluster continues another one. Up to release 0.4, a restore left no origin, only a
   * founder without an address. That is too weak a sign to stop a cluster that has grown since.
   */
  get isRestored(): boolean {
    const { origin, founders = [] } = this.#options.identity.founding ?? {};
    if (origin !== undefined) return true;
    const isSingle = founders.length === 1 && receiversOf(this.#core.raft.log.members).length === 1;
    return isSingle && founders[0]?.address === "" && this.#isFounder;
  }

  /** Whether this node was restored and has never led, so that it has acknowledged nothing. */
  get isUnused(): boolean {
    const origin = this.#options.identity.founding?.origin;
    if (origin === undefined || !this.#isFounder) return false;
    // A restore appends one entry to the earlier state, and each leader appends another.
    return this.#core.raft.log.lastIndex <= origin.index + 1;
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

  /** Called at the end of each turn. */
  follow(): void {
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

  /** Puts off the first election of a restored cluster. Call it before the first turn. */
  hold(): void {
    this.isHeld = this.isUnused;
    if (this.isHeld) holdElectionUntil(this.#core.raft, Number.POSITIVE_INFINITY);
  }

  release(): void {
    this.isHeld = false;
    holdElectionUntil(this.#core.raft, this.#core.now());
    this.#core.step({ kind: "tick" });
  }

  /** Whether this is such a node, and its list has others. */
  get isAlone(): boolean {
    const { founding } = this.#options.identity;
    if (this.#isOver || founding?.origin === undefined) return false;
    // Only now, because each turn of the driver asks, and the id takes a search.
    const { nodeId } = this.#options.identity;
    this.#isOver = receiversOf(this.#core.raft.log.members).some((id) => id !== nodeId);
    return !this.#isOver && this.#others.length > 0 && this.#isFounder;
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
      this.#isOver = true;
      this.#options.clock.soon(() => this.#core.fail(new RestoredTwiceError(peer, KEEP_ONE)));
    } else if (verdict === "newcomer" && this.awaits(hello) && haveAllAnswered) this.#addOthers();
  }

  get #isFounder(): boolean {
    const { founding, nodeId } = this.#options.identity;
    return founding?.founders[0]?.id === nodeId;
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
