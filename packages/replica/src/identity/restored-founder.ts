/**
 * The first node of a restored cluster, while it is still the only member. If it was started with a
 * list, it calls the other nodes in it, and adds them when they turn out to be empty (restore-2).
 *
 * Every node of a restored cluster also watches for others that were restored too (restore-3), and
 * for the cluster that its data came from (restore-11). Those rules are in `member/src/origin`, and
 * get their facts from here.
 */

import type { NodeId } from "@holdfast/raft";
import { RestoredTwiceError } from "../basics/identity-errors.ts";
import { isNumber, joinedId, nameOf, numberOf } from "../basics/node-id.ts";
import type { Identity } from "../store/identity.ts";
import type { Core } from "../turn/core.ts";
import type { Entrance } from "./entrance.ts";
import type { FoundingMeeting } from "./founding-meeting.ts";
import type { Answer, Hello } from "./hello.ts";
import type { JoiningOptions } from "./joining.ts";
import type { ProofRule } from "./proof-rule.ts";
import { isSameAddress } from "./same-address.ts";

type RestoredCore = Pick<Core, "raft" | "step" | "fail">;

interface Contact {
  readonly meeting: FoundingMeeting;
  readonly proofRule: ProofRule;
  readonly isAsking: boolean;
}

/** Decides between this cluster and others that were restored from the same one. */
export interface Rivals {
  /** A rival may have the better claim, so this node must not add any other yet. */
  readonly isContested: boolean;
  /** A handshake has shown a rival. `isListed`: this node has called it, at a listed address. */
  met(address: string, isListed: boolean): void;
}

/** What the watch for the earlier cluster needs of a node. */
export interface RestoredNode {
  readonly isRestored: boolean;
  readonly isUnused: boolean;
  /** Some node in the list has neither answered nor turned out to be unreachable. */
  readonly isAsking: boolean;
  readonly identity: Pick<Identity, "number" | "nodeId" | "clusterId" | "leaving">;
  readonly entrance: { readonly isLoneFounder: boolean; is(kind: "held"): boolean };
  /** The addresses in the options. */
  readonly listed: readonly string[];
  readonly addresses: readonly string[];
  readonly electionTimeoutMaxMs: number;
  serve(): void;
  fail(error: Error): void;
}

/** One caller that answers is enough, because it names the other voters. */
const CALLERS_MAX = 8;

const KEEP_ONE = "keep a copy of each directory, and start the others with empty ones";

export class RestoredFounder {
  /** Undefined if the host can't call other nodes. Then any rival stops this node. */
  rivals: Rivals | undefined;
  readonly identity: Identity;
  readonly listed: readonly string[];
  readonly entrance: Entrance;
  readonly #contact: Contact;
  readonly #options: JoiningOptions;
  readonly #core: RestoredCore;
  readonly #others: readonly NodeId[];
  /** The addresses of members of other clusters that expect a member here, the latest last. */
  #callers: readonly string[] = [];
  #onFounded: (() => void) | undefined;

  constructor(options: JoiningOptions, core: RestoredCore, entrance: Entrance, contact: Contact) {
    const { identity, members } = options;
    this.#options = options;
    this.#core = core;
    this.#contact = contact;
    this.identity = identity;
    this.listed = Object.values(options.addresses);
    this.#others = members.filter((id) => id !== identity.number && isNumber(id));
    this.entrance = entrance;
  }

  /**
   * Whether the cluster continues another one. Up to release 0.4, a restore left no origin, only a
   * founder without an address. That is too weak a sign to stop a cluster that has grown since.
   */
  get isRestored(): boolean {
    const { origin, founders = [] } = this.identity.founding ?? {};
    if (origin !== undefined) return true;
    return founders.length === 1 && founders[0]?.address === "" && this.entrance.isLoneFounder;
  }

  get isUnused(): boolean {
    return this.entrance.isUnused;
  }

  /** Where a node with a list may meet members of the earlier cluster. */
  get addresses(): readonly string[] {
    const recorded = this.#core.raft.log.members.nodes.map(({ address }) => address);
    return [...this.listed, ...recorded, ...this.#callers];
  }

  get electionTimeoutMaxMs(): number {
    return this.#core.raft.config.electionTimeoutMaxMs;
  }

  get isAsking(): boolean {
    return this.#contact.isAsking;
  }

  /** Holds the first election. Discovery does that by itself, after a round of its survey. */
  serve(): void {
    const isHeld = this.entrance.is("held") && this.#options.neighborhood === undefined;
    if (isHeld) this.entrance.advance(this.#contact.meeting.find());
  }

  fail(error: Error): void {
    this.#core.fail(error);
  }

  /**
   * Starts the watch if the cluster is a restored one, and returns its promise. An empty directory
   * may yet join such a cluster or restore a backup, and starts the watch then.
   */
  watch(start: () => Promise<void>): Promise<void> | undefined {
    if (this.identity.founding !== undefined) return this.isRestored ? start() : undefined;
    this.#onFounded = () => void this.watch(start);
    return undefined;
  }

  /** Called in each upkeep. */
  follow(): void {
    const entrance = this.entrance;
    // If the other members are removed again, they must stay out.
    if (entrance.is("restored") && !entrance.isLoneFounder) entrance.moveTo({ kind: "member" });
    const onFounded = this.#onFounded;
    if (onFounded === undefined || this.identity.founding === undefined) return;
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
    const isRestored = this.entrance.is("held") || this.entrance.is("restored");
    return isRestored && this.#others.length > 0 && this.entrance.isLoneFounder;
  }

  /** Whether the sender is an empty directory that this node will add. */
  awaits({ from, address, founding }: Hello): boolean {
    const listed = this.#options.addresses[from] ?? "";
    return this.isAlone && founding === undefined && isSameAddress(listed, address);
  }

  /** Whether the sender, which has another cluster, continues the same one as this node's. */
  isRival({ founding }: Hello): boolean {
    const own = this.identity.founding?.origin;
    return own !== undefined && founding?.origin?.clusterId === own.clusterId;
  }

  /** A node that stops must not have added any other, so it first waits until all have answered. */
  answered(peer: NodeId, { verdict, hello }: Answer, haveAllAnswered: boolean): void {
    const isRival = verdict === "restored-too";
    if (isRival) this.rivals?.met(this.#options.addresses[numberOf(peer)] ?? "", true);
    if (!this.isAlone || this.rivals?.isContested) return;
    if (isRival && this.rivals === undefined) {
      this.entrance.moveTo({ kind: "leaving" });
      this.#options.clock.soon(() => this.#core.fail(new RestoredTwiceError(peer, KEEP_ONE)));
    } else if (verdict === "newcomer" && this.awaits(hello) && haveAllAnswered) {
      if (this.#contact.proofRule.admits(hello.name, hello.storeId)) this.#addOthers();
    }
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
