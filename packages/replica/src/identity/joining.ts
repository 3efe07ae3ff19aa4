/**
 * The handshakes of a node that doesn't know its cluster yet. With an empty directory it either
 * meets the other founders, or finds out that there is a cluster, and waits until a member takes it
 * in (identity-2, identity-7).
 *
 * It may have inherited its IP address from a member of another deployment, whose peers still call
 * there. So a call never makes it enter a cluster. Only the answer to a call of its own does
 * (identity-14).
 */

import type { NodeId } from "@holdfast/raft";
import { listed } from "../basics/identity-errors.ts";
import { numberOf } from "../basics/node-id.ts";
import type { Verdict } from "../basics/verdict.ts";
import { type Founding, isFounder, isSameList } from "../store/founding.ts";
import { markedId, markedList } from "../store/founding-mark.ts";
import { isWilling } from "../store/phase.ts";
import type { Contacts } from "./contacts.ts";
import type { Entrance } from "./entrance.ts";
import { type FoundingMeeting, type MeetingOptions, PRESENT_MS } from "./founding-meeting.ts";
import type { Answer, Hello, Memory } from "./hello.ts";
import { FOUNDERS_MAX } from "./listening.ts";
import type { Neighborhood } from "./neighborhood.ts";
import { areOtherNames, isSameAddress } from "./same-address.ts";
import { calleeOf } from "./second-cluster.ts";
import { isWait, otherNumberText, type Reply, waitText, weightiest } from "./waits.ts";

export interface JoiningOptions extends MeetingOptions {
  readonly neighborhood?: Neighborhood | undefined;
}

/** A cluster that has had no leader for this long isn't just restarting. */
const LEADERLESS_MS = 60_000;

const OTHER_MARK =
  "is new, but its peers belong to a cluster that was founded with another token or list of " +
  "members: correct these, or join it with --initial-cluster-state=existing";
const SET_ASIDE =
  "has set its data aside, and waits for a member of its cluster to take it in again";
const IF_NO_MAJORITY =
  ": if no majority is left, stop all members and run holdfast recover with their directories";
const ONLY_CALLED =
  "; an existing cluster calls this member, which joins it only if it reaches a member at an " +
  "address in its own list";

export class Joining {
  readonly #options: JoiningOptions;
  readonly #entrance: Entrance;
  readonly #meeting: FoundingMeeting;
  /** The last answers of nodes that belong to a cluster, and when they came. */
  readonly #answers = new Map<NodeId, Reply & { readonly at: number }>();
  /** When a member with a leader has last answered, or else when this node started. */
  #ledAt: number;
  /** The other nodes in the options that have neither answered nor turned out to be unreachable. */
  readonly unasked: Set<NodeId>;
  readonly #contacts: Pick<Contacts, "callBack" | "ownAddress">;
  /** When a cluster with another mark has last called. */
  #otherMarkAt = Number.NEGATIVE_INFINITY;
  /** When a cluster that may be its own has last called. */
  #calledAt = Number.NEGATIVE_INFINITY;
  /** The last call for a member that was added at this node's address under another number. */
  #added = { number: 0, at: Number.NEGATIVE_INFINITY };

  constructor(
    options: JoiningOptions,
    entrance: Entrance,
    meeting: FoundingMeeting,
    contacts: Pick<Contacts, "callBack" | "ownAddress">,
  ) {
    this.#contacts = contacts;
    this.#options = options;
    this.#entrance = entrance;
    this.#ledAt = options.clock.now();
    this.#meeting = meeting;
    this.unasked = new Set(options.members.filter((id) => id !== options.identity.number));
  }

  /** What this node waits for, as the predicate of a sentence. */
  get trouble(): string {
    const { identity, clock, neighborhood } = this.#options;
    const since = clock.now() - PRESENT_MS;
    if (this.#otherMarkAt >= since) return OTHER_MARK;
    const why = this.#wait;
    // With discovery, the leader learns names and addresses without an operator.
    const isReplacing = ["unproven", "name-in-use", "joining"].includes(why?.verdict ?? "");
    if (neighborhood && identity.clusterId === 0 && !isReplacing) return neighborhood.trouble;
    if (why !== undefined && (isReplacing || !neighborhood)) return this.#waitText(why, since);
    if (identity.clusterId !== 0) {
      const mayBeAnswered = why !== undefined || this.unasked.size > 0;
      return mayBeAnswered ? SET_ASIDE : `${SET_ASIDE}${IF_NO_MAJORITY}`;
    }
    const { phase, veto } = this.#entrance;
    if (phase.kind === "called") {
      return (
        `is new, but ${listed([phase.by])} has called it as a member of a cluster: to join ` +
        "that one, list a member of it; to found another one instead, stop all members of that " +
        "cluster, and restart this one"
      );
    }
    const missing = this.#meeting.missing();
    if (missing.length === 0 && veto !== undefined) return veto;
    const who = missing.length === 0 ? "the other members" : listed(missing);
    const waiting = `is waiting for ${who}: a new cluster starts once all its members are running`;
    return this.#calledAt >= since ? `${waiting}${ONLY_CALLED}` : waiting;
  }

  #waitText(why: Reply, since: number): string {
    const { identity, foundingMark } = this.#options;
    return why.verdict === "unknown-name" && this.#added.at >= since
      ? otherNumberText(identity.number, this.#added.number, foundingMark !== undefined)
      : waitText(why, identity.number, this.#mayBeLost);
  }

  /** What members of a cluster have recently answered to this node's own calls. */
  get #wait(): Reply | undefined {
    const since = this.#options.clock.now() - PRESENT_MS;
    return weightiest([...this.#answers.values()].filter(({ at }) => at >= since));
  }

  /** Whether most nodes in the list are empty, or the cluster has long been without a leader. */
  get #mayBeLost(): boolean {
    const { members, clock } = this.#options;
    const empty = members.length - this.#meeting.missing().length;
    return (empty > 1 && 2 * empty > members.length) || clock.now() - this.#ledAt > LEADERLESS_MS;
  }

  /** Without it in this node's hello, no other founder founds a cluster with it. */
  memoryOf(id: NodeId): Memory | undefined {
    const { phase, veto } = this.#entrance;
    return isWilling(phase, veto !== undefined) ? this.#meeting.memoryOf(id) : undefined;
  }

  judge(hello: Hello): Verdict {
    const { identity, foundingMark, clock, neighborhood } = this.#options;
    const { founding, to } = hello;
    if (founding === undefined) return to === identity.number ? this.#compare(hello) : "other-node";
    if (!this.#mayEnter(founding)) return "other-cluster";
    // The record has this directory only if this node has called the founder that wrote it, or is
    // its neighbor.
    if (this.#isFounderOf(founding)) {
      this.#entrance.join(founding);
      return "founding";
    }
    if (neighborhood !== undefined) return this.#judgeNeighbor(hello, founding, neighborhood);
    this.#noteAddition(hello);
    this.#noteCaller(hello, founding);
    const isMarked = markedId(founding.clusterId, foundingMark) === founding.clusterId;
    if (identity.clusterId === 0 && !isMarked) {
      this.#otherMarkAt = clock.now();
      return "other-cluster";
    }
    const isInvited = to === identity.joinedId;
    // After the answer `newcomer`, a leader begins to replace its member with this node.
    if (!isInvited && !this.#mayBeMeant(hello)) return "other-cluster";
    this.#noteCluster();
    this.#calledAt = clock.now();
    return isInvited ? "founding" : "newcomer";
  }

  judgeAnswer(peer: NodeId, { verdict, hello, listing }: Answer): Verdict {
    if (verdict === "founding") return this.#meet(hello);
    if (verdict === "founded" && hello.founding !== undefined) {
      if (!this.#mayEnter(hello.founding)) return "other-cluster";
      this.#entrance.join(hello.founding);
      return verdict;
    }
    const at = this.#options.clock.now();
    if (listing?.isCurrent === true) this.#ledAt = at;
    if (isWait(verdict)) this.#noteCluster();
    if (isWait(verdict)) this.#answers.set(peer, { verdict, listing, at });
    else this.#answers.delete(peer);
    return verdict;
  }

  #noteCluster(): void {
    if (this.#entrance.is("new")) this.#entrance.moveTo({ kind: "empty" });
  }

  /** Without a list, this node calls back only a neighbor, or its own cluster (discovery-2). */
  #judgeNeighbor(hello: Hello, { clusterId }: Founding, neighborhood: Neighborhood): Verdict {
    const { identity } = this.#options;
    const { from, to } = hello;
    const isOwn = identity.clusterId === clusterId;
    const address = isOwn ? hello.address : neighborhood.addressOf(from, clusterId);
    if (address === undefined) return "other-cluster";
    if (numberOf(to) !== identity.number) return "other-node";
    this.#contacts.callBack(from, address);
    return to === identity.joinedId ? "founding" : "newcomer";
  }

  #mayEnter({ clusterId }: Founding): boolean {
    const own = this.#options.identity.clusterId;
    return own === 0 || own === clusterId;
  }

  #calleeOf(hello: Hello): ReturnType<typeof calleeOf> {
    const { identity, foundingMark } = this.#options;
    const isKnownByAddress = foundingMark !== undefined;
    return calleeOf(hello, { identity, address: this.#contacts.ownAddress, isKnownByAddress });
  }

  /** Whether the options have this address for another node. */
  #isListed(address: string): boolean {
    if (address === this.#contacts.ownAddress) return false;
    return Object.values(this.#options.addresses).some((one) => isSameAddress(one, address));
  }

  #mayBeMeant(hello: Hello): boolean {
    if (this.#options.identity.clusterId !== 0 || this.#isListed(hello.address)) return true;
    if (hello.place === undefined || this.#calleeOf(hello) === "this") return true;
    // An operator who adds a member may spell its address differently.
    return hello.place.vacantMs !== undefined && this.#wait !== undefined;
  }

  /**
   * Notes a call for a new member with another number. `etcdctl member add` never reuses a number,
   * so a member that was removed and added again gets such calls. This only changes `trouble`.
   */
  #noteAddition({ to, place }: Hello): void {
    const { identity, clock } = this.#options;
    if (identity.clusterId !== 0 || numberOf(to) === identity.number) return;
    if (place?.vacantMs === undefined) return;
    if (areOtherNames(place.address, this.#contacts.ownAddress)) return;
    this.#added = { number: numberOf(to), at: clock.now() };
  }

  /**
   * The list of a node that has lost its data may have no member with data. If the caller's cluster
   * is evidently its own, it calls back. If that is only possible, it founds nothing (identity-13).
   */
  #noteCaller(hello: Hello, { founders }: Founding): void {
    const { identity, members } = this.#options;
    if (identity.clusterId === 0) {
      // A caller in the list shows nothing: no cluster is founded before it is empty too.
      if (this.#isListed(hello.address)) return;
      const callee = this.#calleeOf(hello);
      const isOwn = callee === "this" && founders.some(({ address }) => this.#isListed(address));
      if (!isOwn && (callee === "another" || members.length > FOUNDERS_MAX)) return;
      if (this.#entrance.isEmpty) this.#entrance.moveTo({ kind: "called", by: hello.from });
      if (!isOwn) return;
    }
    this.#contacts.callBack(hello.from, hello.address);
  }

  #isFounderOf(founding: Founding): boolean {
    const { number: id, storeId, clusterId } = this.#options.identity;
    return clusterId === 0 && isFounder(founding, { id, storeId });
  }

  /** Neither of the two nodes has a cluster yet. */
  #compare(hello: Hello): Verdict {
    const { identity, members, foundingMark } = this.#options;
    const list = markedList(members, foundingMark);
    if (identity.clusterId !== 0 || !isSameList(hello.members, list)) return "other-members";
    if (!members.includes(hello.from)) return "other-members";
    return this.#meeting.fits(hello) ? "founding" : "twin";
  }

  /** Another empty node has answered this one. */
  #meet(hello: Hello): Verdict {
    const verdict = this.#compare(hello);
    if (verdict !== "founding") return verdict;
    this.#meeting.meet(hello);
    this.#entrance.advance(this.#meeting.find());
    return "founding";
  }
}
