/**
 * Runs the policy for votes while this member leads, and lets a closing member hand over its vote.
 * Each member that uses discovery has one. The core carries out the changes, so a new leader needs
 * nothing from the old one.
 */

import type { Observe, OperatorRequest, Release } from "@holdfast/library";
import type { Index, Members, NodeId, NodeRecord, Term } from "@holdfast/raft";
import { assert, isVoter, receiversOf } from "@holdfast/raft";
import type { Clock, DiscoveringNode, Replica } from "@holdfast/replica";
import { Alarm, type CoreStatus, drawId, joinedId, nameOf, unprovenText } from "@holdfast/replica";
import { decodeCapabilities } from "../basics/capabilities.ts";
import { guard, guardTask } from "../basics/guard.ts";
import { isDifference } from "../health/health.ts";
import { type PreferredLeader, STABLE_TIMEOUTS } from "../leadership/preferred-leader.ts";
import { Setbacks } from "../leadership/setbacks.ts";
import type { VoteReport } from "../peers/exchange.ts";
import { presenceOf } from "../peers/peer.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import type { Survey } from "../survey/survey.ts";
import type { Who } from "../survey/who.ts";
import { type ClosingAnswer, giveHeadStart, untilReleased } from "./closing.ts";
import { KEPT_VOTE, lineOf, neededLine, replacementLines, wantedText } from "./lines.ts";
import {
  type ClusterView,
  closesLast,
  decide,
  isSeat,
  type MemberView,
  mayLeave,
} from "./policy.ts";
import {
  fitMsOf,
  heardIn,
  isComplete,
  isDiffering,
  isMixed,
  isNeeded,
  type Outlook,
  viewOf,
} from "./views.ts";

export interface VotesParts {
  readonly replica: Replica<unknown>;
  readonly clock: Clock;
  /** Returns 32 random bits. */
  readonly random: () => number;
  readonly machine: Pick<MemberMachine, "application" | "date" | "observe" | "problems">;
  readonly preferred: Pick<PreferredLeader, "exchange" | "peers" | "priorities">;
  readonly survey: Survey;
  readonly proofRule: DiscoveringNode["proofRule"];
  /** See `MemberView.createdAt`. */
  readonly createdAtOf: (id: NodeId) => number | undefined;
  /** Silence after which a learner that isn't in DNS is forgotten. Default: ten minutes. */
  readonly forgetAfterMs?: number | undefined;
}

const FORGET_AFTER_MS = 600_000;

export class Votes {
  readonly #parts: VotesParts;
  readonly #observe: Observe;
  readonly #setbacks: Setbacks;
  readonly #alarm: Alarm;
  readonly #timeoutMs: number;
  /** Only while this member leads. */
  #term: Term | undefined;
  /** The members that have asked in that term whether they may leave, in that order. */
  #leaving: { readonly id: NodeId; readonly start: number }[] = [];
  #members: Members;
  /** A leader knows that `#members` is committed once this index is. */
  #committedBy: Index = 0;
  /** See `wantedText`. If it changes other than by the policy, an operator has asked for that. */
  #wanted: string;
  /** When this member last noticed that another one had left the configuration. */
  #removedAt = Number.NEGATIVE_INFINITY;
  #isClosing = false;
  #isClosed = false;

  constructor(parts: VotesParts) {
    const { replica, clock, preferred } = parts;
    this.#parts = parts;
    this.#observe = parts.machine.observe;
    this.#timeoutMs = replica.standing.electionTimeoutMs;
    this.#setbacks = new Setbacks(preferred.priorities, STABLE_TIMEOUTS * this.#timeoutMs);
    this.#members = replica.members;
    this.#wanted = wantedText(replica.members);
    this.#alarm = new Alarm(clock, () => this.#look());
    this.#alarm.by(clock.now());
  }

  /** For the answer to the call `candidacy`. */
  get report(): VoteReport & { readonly flaw?: string } {
    const isClosing = this.#isClosing;
    return { usesDiscovery: true, isClosing, ...(isClosing && { flaw: "is closing" }) };
  }

  /** The learners that have left the deployment. Followers know them too. */
  get departed(): readonly NodeId[] {
    const [{ replica, preferred }, outlook] = [this.#parts, this.#outlook()];
    return replica.members.learners.filter((id) => {
      const peer = preferred.peers.rowOf(id);
      return peer !== undefined && presenceOf(peer, outlook) === "departed";
    });
  }

  /** Answers the call `closing`, whose fields may be any value. */
  answerClosing({ from, start }: OperatorRequest): ClosingAnswer {
    const { replica } = this.#parts;
    const cluster = guard(replica, () => {
      if (typeof from === "number" && typeof start === "number") this.#noteLeaving(from, start);
      return this.#doWhatIsDue();
    });
    const { term, commit } = replica.coreStatus();
    if (cluster === undefined || commit < this.#committedBy) return { term, mayLeave: false };
    const [outlook, order] = [this.#outlook(), this.#leaving.map(({ id }) => id)];
    if (isMixed(outlook)) return { term, mayLeave: true };
    if (!mayLeave(cluster, Number(from))) return { term, mayLeave: false };
    if (!isNeeded(Number(from), order, cluster.members, outlook)) return { term, mayLeave: true };
    this.#poll(outlook);
    return { term, mayLeave: false, isNeeded: isComplete(outlook) };
  }

  /**
   * Tells the leader that this member closes. Waits until its vote has moved (votes-5), or the
   * other voters are a majority without it (votes-10).
   */
  async handOver(graceMs: number): Promise<void> {
    const { replica, clock, preferred } = this.#parts;
    const { id } = replica.status();
    const end = clock.now() + graceMs;
    if (this.#closesLast()) await giveHeadStart(this.#parts, graceMs, () => this.#closesLast());
    this.#isClosing = true;
    const request = { call: "closing", from: id, start: replica.startOf(id) };
    const ask = async (leader: NodeId): Promise<unknown> =>
      leader === id ? this.answerClosing(request) : await preferred.exchange.call(leader, request);
    const onNeeded = (): void => this.#log(neededLine(graceMs));
    const isReleased = await untilReleased(
      { replica, clock, ask, onNeeded },
      Math.max(0, end - clock.now()),
    );
    if (!isReleased && !isSeat(id) && isVoter(replica.members, id)) this.#log(KEPT_VOTE);
  }

  close(): void {
    this.#isClosed = true;
    this.#alarm.stop();
  }

  #closesLast(): boolean {
    const { replica, createdAtOf } = this.#parts;
    const { id: own, state } = replica.coreStatus();
    const others = receiversOf(replica.members).filter((id) => id !== own && replica.reaches(id));
    const aged = (id: NodeId) => ({ id, createdAt: createdAtOf(id) });
    return state === "running" && closesLast(replica.members, aged(own), others.map(aged));
  }

  #look(): void {
    guardTask(this.#parts.replica, () => void this.#doWhatIsDue());
  }

  #noteLeaving(id: NodeId, start: number): void {
    if (!this.#update()) return;
    this.#parts.preferred.peers.noteClosing(id, start);
    if (this.#leaving.every((one) => one.id !== id)) this.#leaving.push({ id, start });
  }

  /** The leader asks only when it would act if all the answers were good. */
  #poll(outlook: Outlook): void {
    for (const one of heardIn(outlook)) this.#parts.preferred.peers.poll(one, () => this.#look());
  }

  /** Returns the cluster as this member sees it, unless it doesn't lead or has just changed it. */
  #doWhatIsDue(): ClusterView | undefined {
    if (!this.#update()) return undefined;
    const outlook = this.#outlook();
    const cluster = this.#viewOf(outlook);
    const decision = decide(cluster);
    if (decision === undefined) return cluster;
    this.#poll(outlook);
    // A withdrawal takes no vote, and can't wait for members that are slow to answer.
    const isInformed = isComplete(outlook) || decision.kind === "withdraw";
    if (!isInformed || isMixed(outlook)) return cluster;
    const { voters, version } = cluster.members;
    assert(decision.request.voters.length >= voters.length, "votes: fewer voters are requested");
    const change = { kind: "change-members", ...decision.request, ifVersion: version } as const;
    // The core refuses while another change or a transfer is in flight. The next look tries again.
    if (!this.#parts.replica.request(change).ok) return cluster;
    this.#wanted = wantedText(this.#parts.replica.members);
    // Without a seat, a member also loses its vote in each orderly restart, which is no setback.
    const failed = decision.kind === "swap" ? decision.from.filter((id) => !isSeat(id)) : [];
    for (const id of failed) this.#setbacks.noteLostVote(id, this.#parts.clock.now());
    this.#log(lineOf(decision, this.#parts.replica.replaceAfterMs));
    return undefined;
  }

  /** Returns whether this member leads. */
  #update(): boolean {
    const { replica, clock, preferred } = this.#parts;
    const status = replica.coreStatus();
    if (this.#isClosed || status.state !== "running") return false;
    this.#alarm.by(clock.now() + this.#timeoutMs / 2);
    if (replica.members !== this.#members) this.#followMembers(status);
    const isNewTerm = this.#term !== status.term;
    this.#term = status.role === "leader" ? status.term : undefined;
    if (this.#term === undefined) return false;
    if (isNewTerm) this.#committedBy = status.lastIndex;
    this.#leaving = (isNewTerm ? [] : this.#leaving).filter(({ id, start }) => {
      return receiversOf(replica.members).includes(id) && start >= (replica.startOf(id) ?? 0);
    });
    preferred.peers.update();
    return true;
  }

  /** Followers count setbacks too, because any of them may be the next leader. */
  #followMembers({ lastIndex, role }: CoreStatus): void {
    const { replica, clock } = this.#parts;
    const [before, after] = [this.#members, replica.members];
    this.#members = after;
    this.#committedBy = lastIndex;
    const demoted = before.voters.filter((id) => !after.voters.includes(id));
    for (const id of demoted.filter(isSeat)) this.#setbacks.noteLostVote(id, clock.now());
    const staying = receiversOf(after);
    if (receiversOf(before).some((id) => !staying.includes(id))) this.#removedAt = clock.now();
    if (role === "leader") for (const line of replacementLines(before, after)) this.#log(line);
    const wanted = wantedText(after);
    // A leader that removes itself may have handed over since it last looked.
    const hasLed = this.#term !== undefined;
    if (hasLed && wanted !== this.#wanted) this.#log(`changes the members to ${wanted}`);
    this.#wanted = wanted;
  }

  #outlook(): Outlook {
    const { replica, clock, machine, preferred, forgetAfterMs = FORGET_AFTER_MS } = this.#parts;
    const { release, agreed = { version: 0, commands: new Set<string>() } } = machine.application;
    const releases = new Map<NodeId, Release | undefined>([[replica.coreStatus().id, release]]);
    for (const [id, bytes] of replica.releases) releases.set(id, decodeCapabilities(bytes));
    return {
      followers: preferred.peers.followers,
      ...{ now: clock.now(), timeoutMs: this.#timeoutMs, releases, agreed },
      ...{ replaceAfterMs: replica.replaceAfterMs, forgetAfterMs },
      canStore: replica.isDurable,
      snapshotBytesOf: (id) => replica.snapshotBytesOf(id),
      mayBeInDns: (id) => this.#mayBeInDns(id),
    };
  }

  #viewOf(outlook: Outlook): ClusterView {
    const { replica, machine, preferred } = this.#parts;
    const { id, clusterId } = replica.status();
    const own: MemberView = {
      id,
      health: "stable",
      priority: preferred.priorities.own.priority,
      isClosing: this.#isClosing,
      isLoading: false,
      hasSetback: false,
    };
    const others = outlook.followers.map((one) => ({
      priority: preferred.priorities.of(one.id) ?? 0,
      hasSetback: this.#setbacks.waitMs(one.id, outlook.now, fitMsOf(one, outlook.now)) > 0,
      ...viewOf(one, outlook),
    }));
    return {
      members: replica.members,
      leader: id,
      views: [own, ...others].map((one) => ({
        createdAt: this.#parts.createdAtOf(one.id),
        ...one,
      })),
      neighbors: this.#neighbors(clusterId),
      isDiffering: isDiffering(outlook) || machine.problems.some(isDifference),
    };
  }

  /** As after `member add`, the handshake shows which directory takes the place (identity-9). */
  #neighbors(clusterId: number): readonly NodeRecord[] {
    const { survey, random } = this.#parts;
    // An earlier round may have the answer of a member that was then stopped and removed.
    if ((survey.round?.askedAt ?? 0) <= this.#removedAt) return [];
    return survey.neighbors
      .filter((who) => who.clusterId === 0 || who.clusterId === clusterId)
      .filter((who) => this.#mayJoin(who))
      .map(({ number, address }) => {
        return { id: joinedId(number, drawId(random)), storeId: 0, name: nameOf(number), address };
      });
  }

  /** Whether a neighbor is a member, or may become one without an operator (identity-18). */
  #mayJoin({ id, number, address }: Who): boolean {
    const { replica, proofRule } = this.#parts;
    const name = nameOf(number);
    if (replica.members.nodes.some((node) => node.name === name)) return true;
    if (proofRule.isClosed) {
      const text = `finds a replica at ${address}, which ${unprovenText(number)}`;
      this.#observe({ kind: "unproven", subject: name, text });
    }
    return proofRule.admits(name, id);
  }

  /** A silent address may be that of the member, which is still loading its data. */
  #mayBeInDns(id: NodeId): boolean {
    const { survey } = this.#parts;
    if (survey.isInDns(survey.address) !== true) return true;
    return survey.round?.replies.some((one) => !("who" in one) || one.who.id === id) ?? true;
  }

  #log(text: string): void {
    this.#observe({ kind: "members", subject: "", text });
  }
}
