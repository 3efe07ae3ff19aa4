/** What the policy for votes makes of a leader's table of peers. */

import type { Members, NodeId } from "@holdfast/raft";
import { isMajority } from "@holdfast/raft";
import { STABLE_TIMEOUTS } from "../leadership/preferred-leader.ts";
import { DIFFERING } from "../peers/fitness.ts";
import {
  isClosing,
  isLost,
  presenceOf,
  recentAnswer,
  reportOf,
  type Surroundings,
} from "../peers/peer.ts";
import type { Follower } from "../peers/peer-table.ts";
import type { Health, MemberView } from "./policy.ts";

export interface Outlook extends Surroundings {
  readonly followers: readonly Follower[];
  /** Whether a member, which may be the leader, can take part in a quorum for new data. */
  readonly canStore: (id: NodeId) => boolean;
  /** How much a follower has confirmed of the snapshot that it is getting. */
  readonly snapshotBytesOf: (id: NodeId) => number;
}

/** In election timeouts: how long a newcomer may take to connect, and a long run (votes-11). */
const CONNECT_TIMEOUTS = 5;
const LONG_TIMEOUTS = 60;
/**
 * A member that never catches up must not keep all others out. A large snapshot takes minutes, but
 * a member that stays behind in the log is just too slow.
 */
const SNAPSHOT_MS_MAX = 600_000;
const LAG_MS_MAX = 15_000;
/** 1 Mbit/s. A slower transfer costs the leader little, so another may begin beside it. */
const SNAPSHOT_BYTES_PER_MS_MIN = 125;

/** A member without a recent answer counts as if it had reported no flaw. */
export function viewOf(
  peer: Follower,
  outlook: Outlook,
): Omit<MemberView, "priority" | "hasSetback"> {
  return {
    id: peer.id,
    health: healthOf(peer, outlook),
    isClosing: isClosing(peer),
    isLoading: isLoading(peer, outlook),
    hasLongRun: outlook.now - peer.upSince >= LONG_TIMEOUTS * outlook.timeoutMs,
  };
}

/** For how long it has kept up, and has had no flaw. */
export function fitMsOf({ following: { laggedAt, answer } }: Follower, now: number): number {
  return now - Math.max(laggedAt, answer?.mayVoteSince ?? laggedAt);
}

export function heardIn(outlook: Outlook): readonly Follower[] {
  return outlook.followers.filter((one) => presenceOf(one, outlook) === "heard");
}

/** Whether each member that the leader hears was asked a short time ago. */
export function isComplete(outlook: Outlook): boolean {
  return heardIn(outlook).every((one) => recentAnswer(one, outlook) !== undefined);
}

/** Whether a member that isn't gone has a list instead of discovery (votes-9). */
export function isMixed(outlook: Outlook): boolean {
  const listing = outlook.followers.filter(({ following }) => following.answer?.hasList);
  return listing.some((one) => ["heard", "silent"].includes(presenceOf(one, outlook)));
}

export function isDiffering(outlook: Outlook): boolean {
  return outlook.followers.some((one) => recentAnswer(one, outlook)?.report.flaw === DIFFERING);
}

/**
 * Whether the cluster would stop without this closing member, so that it should wait for another
 * voter to return (votes-10). `order` has the members that have asked this leader whether they may
 * leave. The first may count on the later ones, because those then wait for it. It can't count on
 * one that has asked an earlier leader, which is why each voter must have answered this leader.
 */
export function isNeeded(id: NodeId, order: NodeId[], members: Members, outlook: Outlook): boolean {
  const { followers, canStore } = outlook;
  const later = order.slice(order.indexOf(id) + 1);
  const closes = (other: NodeId): boolean =>
    order.includes(other) || followers.some((one) => one.id === other && isClosing(one));
  // The leader has no row, so each test holds for it.
  const holdsFor = (other: NodeId, test: (one: Follower) => boolean): boolean =>
    followers.every((one) => one.id !== other || test(one));
  const works = (one: Follower): boolean =>
    one.following.lag === undefined && recentAnswer(one, outlook)?.report.fitForMs !== undefined;
  // A full voter can't stand in for a healthy one, unless it has asked to close later. Otherwise
  // the two would wait for each other, and then leave together.
  const isEnough = (other: NodeId): boolean =>
    canStore(other) || !canStore(id) || later.includes(other);
  const stays = (other: NodeId): boolean =>
    (!closes(other) || later.includes(other)) && holdsFor(other, works) && isEnough(other);
  const { voters } = members;
  const heard = voters.filter((other) => holdsFor(other, (one) => heardIn(outlook).includes(one)));
  // If they aren't a majority, a silent voter may only have stalled, and be about to go on.
  const isShutdown = heard.every(closes) && isMajority(members, (one) => heard.includes(one));
  // Neither of two voters can ever do without the other, so waiting would be of no use.
  if (!voters.includes(id) || voters.length < 3 || isShutdown) return false;
  return !isMajority(members, stays);
}

function healthOf(peer: Follower, outlook: Outlook): Health {
  const presence = presenceOf(peer, outlook);
  if (presence === "departed") return isLost(peer, outlook) ? "lost" : "gone";
  if (presence !== "heard") return presence;
  const isFlawed = recentAnswer(peer, outlook)?.mayVote === false;
  if (peer.following.lag !== undefined || isFlawed) return "unfit";
  return fitMsOf(peer, outlook.now) >= STABLE_TIMEOUTS * outlook.timeoutMs ? "stable" : "fit";
}

function isLoading(peer: Follower, outlook: Outlook): boolean {
  const { now, timeoutMs, canStore, snapshotBytesOf } = outlook;
  const { following } = peer;
  const { match, flow, heardMsAgo } = following.progress;
  const isExpected = heardMsAgo < CONNECT_TIMEOUTS * timeoutMs && canStore(peer.id);
  const isBehind =
    match === 0 || flow === "snapshot" || (heardMsAgo <= timeoutMs && following.lag !== undefined);
  if (!isBehind || !isExpected) return false;
  // An ill member may need one snapshot after the other.
  const isRelapse = match > 0 && reportOf(peer)?.leadership === "unfit";
  if (flow === "snapshot" && !isRelapse) {
    // Each byte that arrives earns more time, so a stuck snapshot soon stops counting.
    const startedAt = Math.max(following.caughtUpAt, peer.upSince);
    const allowedMs = LAG_MS_MAX + snapshotBytesOf(peer.id) / SNAPSHOT_BYTES_PER_MS_MIN;
    return now - startedAt < allowedMs && now - following.caughtUpAt < SNAPSHOT_MS_MAX;
  }
  // A slow member catches up now and then, and a crashing one starts again and again.
  return now - Math.min(following.caughtUpAt, peer.upSince) < LAG_MS_MAX;
}
