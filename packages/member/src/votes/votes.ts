/**
 * Runs the policy for votes while this member leads, and lets a closing member hand over its vote.
 * Each member that uses discovery has one. The core carries out the changes, so a new leader needs
 * nothing from the old one.
 */

import type { Observe, OperatorRequest } from "@holdfast/cluster/internal";
import type { Index, Members, NodeId, NodeRecord } from "@holdfast/raft";
import { assert, isVoter, receiversOf } from "@holdfast/raft/internal";
import type { Clock, Replica, ReplicaStatus } from "@holdfast/replica";
import { Alarm, drawId, joinedId, nameOf } from "@holdfast/replica/internal";
import type { Survey } from "../discovery/survey.ts";
import { guard, guardTask } from "../guard.ts";
import { isDifference } from "../health.ts";
import { type PreferredLeader, STABLE_TIMEOUTS } from "../priorities/preferred-leader.ts";
import { Setbacks } from "../priorities/setbacks.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import { type ClosingAnswer, giveHeadStart, untilReleased } from "./closing.ts";
import { KEPT_VOTE, lineOf, neededLine, replacementLines, wantedText } from "./lines.ts";
import { LongRuns } from "./long-runs.ts";
import { type ObservationParts, Observations, type VoteReport } from "./observations.ts";
import {
  type ClusterView,
  closesLast,
  decide,
  isSeat,
  type MemberView,
  mayLeave,
} from "./policy.ts";

export interface VotesParts {
  readonly replica: Replica<unknown>;
  readonly clock: Clock;
  /** Returns 32 random bits. */
  readonly random: () => number;
  readonly machine: Pick<MemberMachine, "date" | "observe" | "problems">;
  readonly preferred: Pick<PreferredLeader, "exchange" | "priorities">;
  readonly survey: Survey;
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
  readonly #longRuns: LongRuns;
  readonly #alarm: Alarm;
  readonly #timeoutMs: number;
  /** Only while this member leads. */
  #observations: Observations | undefined;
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
    this.#longRuns = new LongRuns(replica);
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

  /** Answers the call `closing`, whose fields may be any value. */
  answerClosing({ from, start }: OperatorRequest): ClosingAnswer {
    const { replica } = this.#parts;
    const cluster = guard(replica, () => {
      if (typeof from === "number" && typeof start === "number") this.#noteLeaving(from, start);
      return this.#doWhatIsDue();
    });
    const { term, commit } = replica.status();
    const observations = this.#observations;
    if (cluster === undefined || observations === undefined || commit < this.#committedBy) {
      return { term, mayLeave: false };
    }
    if (observations.isMixed) return { term, mayLeave: true };
    if (!mayLeave(cluster, Number(from))) return { term, mayLeave: false };
    if (!observations.isNeeded(Number(from))) return { term, mayLeave: true };
    observations.ask(() => this.#look());
    return { term, mayLeave: false, isNeeded: observations.areComplete };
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
    this.#update()?.noteLeaving(id, start);
  }

  /** Returns the cluster as this member sees it, unless it doesn't lead or has just changed it. */
  #doWhatIsDue(): ClusterView | undefined {
    const observations = this.#update();
    if (observations === undefined) return undefined;
    const cluster = this.#viewOf(observations);
    const decision = decide(cluster);
    if (decision === undefined) return cluster;
    observations.ask(() => this.#look());
    // A withdrawal takes no vote, and can't wait for members that are slow to answer.
    const isInformed = observations.areComplete || decision.kind === "withdraw";
    if (!isInformed || observations.isMixed) return cluster;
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

  /** Returns what this member knows as the leader. */
  #update(): Observations | undefined {
    const { replica, clock } = this.#parts;
    const status = replica.status();
    if (this.#isClosed || status.state !== "running") return undefined;
    this.#alarm.by(clock.now() + this.#timeoutMs / 2);
    if (replica.members !== this.#members) this.#followMembers(status);
    if (status.role !== "leader") this.#observations = undefined;
    else if (this.#observations?.term !== status.term) {
      this.#observations = new Observations(this.#observationParts());
      this.#committedBy = status.lastIndex;
    }
    this.#observations?.update(status);
    this.#longRuns.update(status, clock.now());
    return this.#observations;
  }

  /** Followers count setbacks too, because any of them may be the next leader. */
  #followMembers({ lastIndex, role }: ReplicaStatus): void {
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
    const hasLed = this.#observations !== undefined;
    if (hasLed && wanted !== this.#wanted) this.#log(`changes the members to ${wanted}`);
    this.#wanted = wanted;
  }

  #observationParts(): ObservationParts {
    const { replica, clock, preferred, forgetAfterMs = FORGET_AFTER_MS } = this.#parts;
    const { exchange, priorities } = preferred;
    return {
      ...{ replica, clock, exchange, priorities, setbacks: this.#setbacks },
      ...{ replaceAfterMs: replica.replaceAfterMs, forgetAfterMs },
      mayBeInDns: (id) => this.#mayBeInDns(id),
    };
  }

  #viewOf(observations: Observations): ClusterView {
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
    const others = observations
      .views()
      .map((one) => ({ hasLongRun: this.#longRuns.has(one.id), ...one }));
    return {
      members: replica.members,
      leader: id,
      views: [own, ...others].map((one) => ({
        createdAt: this.#parts.createdAtOf(one.id),
        ...one,
      })),
      neighbors: this.#neighbors(clusterId),
      isDiffering: observations.isDiffering || machine.problems.some(isDifference),
    };
  }

  /** As after `member add`, the handshake shows which directory takes the place (identity-9). */
  #neighbors(clusterId: number): readonly NodeRecord[] {
    const { survey, random } = this.#parts;
    // An earlier round may have the answer of a member that was then stopped and removed.
    if ((survey.round?.askedAt ?? 0) <= this.#removedAt) return [];
    return survey.neighbors
      .filter((who) => who.clusterId === 0 || who.clusterId === clusterId)
      .map(({ number, address }) => {
        return { id: joinedId(number, drawId(random)), storeId: 0, name: nameOf(number), address };
      });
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
