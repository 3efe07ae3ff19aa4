/**
 * Decides who belongs to a cluster that uses discovery, and who votes (votes-1 to votes-13). Three
 * members vote, and the others are learners that can take over a vote. The policy is a pure
 * function of what the leader knows, so `test/vote-search.test.ts` can run it in every state.
 *
 * The numbers 1 to 3 are the seats. A StatefulSet removes its highest pods first, so the seats are
 * the members that stay, and they are preferred as voters. Replicas that have drawn their numbers
 * have no seats. Platforms tend to remove the newest first, so the three oldest are preferred.
 * But a platform may remove any of them, so even the oldest hands over its vote when it closes.
 */

import type { Members, NodeId, NodeRecord } from "@holdfast/raft";
import { isMajority, isVoter, type MembersRequest } from "@holdfast/raft";
import { numberOf, replacementsIn } from "@holdfast/replica";
import { SEATS } from "../survey/numbers.ts";

/**
 * How a member looks to the leader.
 * - `stable`: fit for ten election timeouts.
 * - `fit`: caught up, and reports no flaw.
 * - `unfit`: answers, but is behind or has a flaw.
 * - `silent`: doesn't answer.
 * - `gone`: silent for `replaceAfterMs`.
 * - `lost`: gone, and not worth waiting for (`isLost` in `peers/peer.ts`).
 */
export type Health = "stable" | "fit" | "unfit" | "silent" | "gone" | "lost";

export interface MemberView {
  readonly id: NodeId;
  readonly health: Health;
  readonly priority: number;
  readonly isClosing: boolean;
  /** It is getting the state from the leader, or was just admitted and is about to. */
  readonly isLoading: boolean;
  /** It has lost its vote repeatedly, and has yet to stay fit for long enough. */
  readonly hasSetback: boolean;
  /** Its process has answered for a minute, apart from short stalls. */
  readonly hasLongRun?: boolean;
  /** When its directory first started. Undefined if it is numbered, or hasn't said. */
  readonly createdAt?: number | undefined;
}

/** What a leader knows while its newest configuration is committed. */
export interface ClusterView {
  readonly members: Members;
  readonly leader: NodeId;
  /** Each member, including the leader. */
  readonly views: readonly MemberView[];
  /** The neighbors that are empty or have data of this cluster, as they would be recorded. */
  readonly neighbors: readonly NodeRecord[];
  /** The states of some members differ. */
  readonly isDiffering: boolean;
}

export interface Decision {
  readonly kind: "withdraw" | "hand-over" | "swap" | "promote" | "return" | "admit" | "forget";
  /** The members that lose their vote or their record. */
  readonly from: readonly NodeId[];
  /** The members that get one. */
  readonly to: readonly NodeId[];
  readonly request: MembersRequest;
}

type Aged = Pick<MemberView, "id" | "createdAt">;

export const MEMBERS_MAX = 15;
const VOTERS = 3;

/** The next change, the most urgent first. Undefined if there is none, or none is safe now. */
export function decide(cluster: ClusterView): Decision | undefined {
  const { members, views } = cluster;
  const answers = (id: NodeId): boolean => views.some((one) => one.id === id && isHeard(one));
  // Without a majority, the entry would stay in the log and take effect at some later time.
  if (members.outgoing.length > 0 || !isMajority(members, answers)) return undefined;
  if (members.goal.length > 0) return withdraw(cluster);
  return (
    handOver(cluster) ??
    swap(cluster) ??
    promote(cluster) ??
    returnToSeat(cluster) ??
    returnToOldest(cluster) ??
    admit(cluster) ??
    forget(cluster)
  );
}

/** Whether a closing member has no vote to hand over, or no learner could take it (votes-5). */
export function mayLeave({ members, views }: ClusterView, id: NodeId): boolean {
  if (members.goal.includes(id) && !members.voters.includes(id)) return false;
  if (!isVoter(members, id)) return true;
  if (members.outgoing.length > 0) return false;
  const mayTakeOver = (one: MemberView): boolean =>
    !isVoter(members, one.id) && isHeard(one) && !one.isClosing;
  return isSeat(id) || !views.some(mayTakeOver);
}

/**
 * Whether a closing member should let the `others` that run close first (votes-13). If a deployment
 * stops all replicas and brings back only the oldest, the votes must end up with those.
 */
export function closesLast(members: Members, own: Aged, others: readonly Aged[]): boolean {
  if (others.length < VOTERS || members.learners.length === 0) return false;
  return isSeat(own.id) ? members.learners.some(isSeat) : isAmongOldest(own, others);
}

export function isSeat(id: NodeId): boolean {
  return SEATS.includes(numberOf(id));
}

/** No other change is possible while one waits for a learner that won't catch up. */
function withdraw({ members, views }: ClusterView): Decision | undefined {
  const { voters, learners, goal, nodes } = members;
  // Replacements go on. They have a rule of their own, with more patience (identity-15).
  const replacements = replacementsIn(members);
  const kept = voters.map((id) => replacements.find(({ old }) => old === id)?.next ?? id);
  const joining = views.filter(({ id }) => goal.includes(id) && !kept.includes(id));
  // An operator who has added a voter needs time to start it.
  const isAwaited = (one: MemberView): boolean => isVacant(members, one.id) && !isGone(one);
  const late = joining.filter((one) => one.isClosing || !(isHeard(one) || isAwaited(one)));
  if (late.length === 0) return undefined;
  const request = { voters: kept, learners: learners.filter((id) => !kept.includes(id)), nodes };
  return { kind: "withdraw", from: late.map(({ id }) => id), to: [], request };
}

/** A closing voter can't wait for a learner to become stable. */
function handOver(cluster: ClusterView): Decision | undefined {
  const closing = votersIn(cluster).filter(({ id, isClosing }) => isClosing && !isSeat(id));
  // The leader goes last, as its successor must first ask all members how they are.
  const giver = closing.find(({ id }) => id !== cluster.leader) ?? closing[0];
  const [receiver] = learnersIn(cluster).filter(isFit);
  return giver && receiver && moveVotes("hand-over", cluster, [giver], [receiver]);
}

function swap(cluster: ClusterView): Decision | undefined {
  const giver = votersIn(cluster).findLast(isGone);
  const [receiver] = reserveOf(cluster);
  return giver && receiver && moveVotes("swap", cluster, [giver], [receiver]);
}

/** Two voters stop if either fails, so a single voter stays alone until there can be three. */
function promote(cluster: ClusterView): Decision | undefined {
  const missing = VOTERS - cluster.members.voters.length;
  const receivers = reserveOf(cluster);
  if (missing <= 0 || receivers.length < missing) return undefined;
  return moveVotes("promote", cluster, [], receivers.slice(0, missing));
}

function returnToSeat(cluster: ClusterView): Decision | undefined {
  const seat = learnersIn(cluster).find((one) => isPreferredSeat(one) && isStable(one));
  return seat && returnVote(cluster, seat, ({ id }) => !isSeat(id));
}

/** A voter to which the operator has given a higher priority keeps its vote. */
function returnToOldest(cluster: ClusterView): Decision | undefined {
  const heard = cluster.views.filter(isHeard);
  const old = learnersIn(cluster).find(
    (one) => isStable(one) && !one.hasSetback && isAmongOldest(one, heard),
  );
  if (old === undefined) return undefined;
  // A silent voter isn't in `heard`, so it may be just as old as the learner.
  const isNewer = (one: Aged): boolean =>
    (one.createdAt ?? 0) > (old.createdAt ?? 0) && !isAmongOldest(one, heard);
  return returnVote(cluster, old, (one) => isNewer(one) && one.priority <= old.priority);
}

function returnVote(
  cluster: ClusterView,
  receiver: MemberView,
  mayGive: (voter: MemberView) => boolean,
): Decision | undefined {
  const voters = votersIn(cluster);
  const givers = voters.filter(mayGive);
  const giver = givers.findLast((one) => !isFit(one)) ?? givers.at(-1);
  if (giver === undefined) return undefined;
  // The receiver may have failed a moment ago, so the voters that stay must be a majority alone.
  const staying = voters.filter((one) => one !== giver && isFit(one));
  if (2 * staying.length <= voters.length) return undefined;
  return moveVotes("return", cluster, [giver], [receiver]);
}

/**
 * A neighbor that has the number of a member waits until it can replace that one (identity-7). In
 * a full cluster, a neighbor takes the place of a learner that is gone. Otherwise the records of
 * replicas that were scaled away would keep out the one that could replace a voter.
 */
function admit(cluster: ClusterView): Decision | undefined {
  const { voters, learners, nodes } = cluster.members;
  const from = cluster.views.length >= MEMBERS_MAX ? dispensable(cluster) : [];
  if (from === undefined || isTransferring(cluster)) return undefined;
  const [next] = cluster.neighbors
    .filter(({ name }) => nodes.every((one) => one.name !== name))
    .sort((one, other) => numberOf(one.id) - numberOf(other.id));
  if (next === undefined) return undefined;
  const records = [...nodes, next].sort((one, other) => one.id - other.id);
  const staying = learners.filter((id) => !from.includes(id));
  const request = { voters, learners: [...staying, next.id], nodes: records };
  return { kind: "admit", from, to: [next.id], request };
}

/** The learner that a full cluster gives up. A seat stays, since it is to get its vote back. */
function dispensable(cluster: ClusterView): readonly NodeId[] | undefined {
  const gone = learnersIn(cluster).findLast((one) => isGone(one) && !isSeat(one.id));
  return gone === undefined || cluster.isDiffering ? undefined : [gone.id];
}

/** While members differ, the silent one may have the only good state. */
function forget(cluster: ClusterView): Decision | undefined {
  const { voters, learners, nodes } = cluster.members;
  const lost = learnersIn(cluster).find(({ health }) => health === "lost");
  if (lost === undefined || cluster.isDiffering || isTransferring(cluster)) return undefined;
  const request = { voters, learners: learners.filter((id) => id !== lost.id), nodes };
  return { kind: "forget", from: [lost.id], to: [], request };
}

/** One request, so that the core makes it one joint change. The givers stay as learners. */
function moveVotes(
  kind: Decision["kind"],
  { members }: ClusterView,
  givers: readonly MemberView[],
  receivers: readonly MemberView[],
): Decision {
  const from = givers.map(({ id }) => id);
  const to = receivers.map(({ id }) => id);
  const voters = [...members.voters.filter((id) => !from.includes(id)), ...to];
  const learners = [...members.learners.filter((id) => !to.includes(id)), ...from];
  return { kind, from, to, request: { voters, learners, nodes: members.nodes } };
}

function votersIn({ members, views }: ClusterView): readonly MemberView[] {
  return views.filter(({ id }) => members.voters.includes(id)).sort(byPreference);
}

function learnersIn({ members, views }: ClusterView): readonly MemberView[] {
  return views.filter(({ id }) => !members.voters.includes(id)).sort(byPreference);
}

/**
 * The learners that may get a vote which the cluster lacks, the best first. On overloaded machines
 * no learner may ever be stable, and a voter that stalls at times is better than none.
 */
function reserveOf(cluster: ClusterView): readonly MemberView[] {
  const learners = learnersIn(cluster);
  const stalling = learners.filter((one) => !isStable(one) && isFit(one) && one.hasLongRun);
  return [...learners.filter(isStable), ...stalling];
}

/** The best voter first. */
function byPreference(one: MemberView, other: MemberView): number {
  return (
    Number(isPreferredSeat(other)) - Number(isPreferredSeat(one)) ||
    other.priority - one.priority ||
    (one.createdAt ?? Number.MAX_VALUE) - (other.createdAt ?? Number.MAX_VALUE) ||
    numberOf(one.id) - numberOf(other.id)
  );
}

/** Seats count as older, and so do members of the same age: a tie is no reason to move a vote. */
function isAmongOldest({ id, createdAt }: Aged, all: readonly Aged[]): boolean {
  if (createdAt === undefined) return false;
  const isOlder = (one: Aged): boolean =>
    one.id !== id && (isSeat(one.id) || (one.createdAt ?? Number.MAX_VALUE) <= createdAt);
  return all.filter(isOlder).length < VOTERS;
}

/** No directory has come for this member yet. */
function isVacant({ nodes }: Members, id: NodeId): boolean {
  return nodes.some((one) => one.id === id && one.storeId === 0);
}

function isTransferring({ views }: ClusterView): boolean {
  return views.some(({ isLoading }) => isLoading);
}

function isPreferredSeat({ id, hasSetback }: MemberView): boolean {
  return isSeat(id) && !hasSetback;
}

function isStable({ health, isClosing }: MemberView): boolean {
  return health === "stable" && !isClosing;
}

function isFit({ health, isClosing }: MemberView): boolean {
  return (health === "stable" || health === "fit") && !isClosing;
}

function isHeard({ health }: MemberView): boolean {
  return health === "stable" || health === "fit" || health === "unfit";
}

function isGone({ health }: MemberView): boolean {
  return health === "gone" || health === "lost";
}
