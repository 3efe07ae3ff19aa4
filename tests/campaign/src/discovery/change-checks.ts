/** Checks each automatic change of members against what the replicas really do. */

import type { Release } from "@holdfast/library";
import { DRAWN_MIN } from "@holdfast/member";
import type { Members, NodeId } from "@holdfast/raft";
import { isMajority, membersOf, receiversOf } from "@holdfast/raft";
import type { PeerStatus } from "@holdfast/replica";
import { numberOf, numbersOf } from "@holdfast/replica";
import type { CheckedFleet, DiscoveryCheck } from "./checks.ts";
import type { Instance } from "./instance.ts";

const ELECTION_TIMEOUT_MS = 1000;
/** A leader can't know yet of a failure that is more recent. */
const NOTICE_MS = 1100;
/** Ten election timeouts, less the time that a call takes. */
const STABLE_MS = 9900;

/** A change that a leader has just appended. */
interface Change {
  readonly fleet: CheckedFleet;
  readonly leader: Instance;
  readonly members: Members;
  readonly peers: readonly PeerStatus[];
  /** The first number in its line. */
  readonly number: number;
  readonly expect: (check: DiscoveryCheck, isKept: boolean) => void;
}

/** `members` is the next committed configuration. */
export function checkCommitted({ site, committed }: CheckedFleet, members: Members): void {
  const had = committed?.members.voters.length ?? 0;
  const has = members.voters.length;
  const expect = (check: DiscoveryCheck, isKept: boolean): void =>
    site.judge.expect(check, isKept, undefined, () => `${numbersOf(members.voters)} vote`);
  expect("votes: their number never falls", has >= had);
  expect("votes: one or three members vote", has === 1 || has === 3);
  expect("joining: at most 15 members", new Set(receiversOf(members).map(numberOf)).size <= 15);
}

/** `line` is what the leader has logged. */
export function checkChange(fleet: CheckedFleet, leader: Instance, line: string): void {
  const replica = leader.pod.parts?.member.replica;
  if (replica === undefined) return;
  const change: Change = {
    ...{ fleet, leader, members: replica.members, peers: replica.status().peers },
    number: Number(/\d+/.exec(line)?.[0]),
    expect: (check, isKept) =>
      fleet.site.judge.expect(check, isKept, leader.pod.program, () => line),
  };
  if (line.startsWith("admits")) checkAdmission(change, line);
  else if (line.startsWith("forgets")) checkForgetting(change);
  else if (/^(moves|returns|promotes)/.test(line)) checkVotes(change);
}

function checkAdmission({ fleet, leader, peers, number, expect }: Change, line: string): void {
  const address = / at (\S+)/.exec(line)?.[1];
  const isOwn = fleet.instances.some(
    (one) => one.address === address && one.volume.number === number,
  );
  expect("joining: only replicas of the deployment are admitted", isOwn);
  const members = receiversOf(fleet.committed?.members ?? membersOf([]));
  const isLoading = ({ id, flow, heardMsAgo }: PeerStatus): boolean =>
    members.includes(id) && flow === "snapshot" && heardMsAgo < NOTICE_MS;
  // The transfer to an ill member may never end, so it must not keep new replicas out.
  const isIll = ({ id, match }: PeerStatus): boolean => {
    const { lacksDisk = false, leadership } = leader.pod.parts?.member.reports?.of(id) ?? {};
    return lacksDisk || (match > 0 && leadership === "unfit");
  };
  const isStuck = ({ id }: PeerStatus): boolean => {
    const { network } = fleet.instances.findLast(({ volume }) => volume.id === id)?.pod ?? {};
    return fleet.site.judge.excuses("stuck-snapshot", network?.largePackets !== undefined);
  };
  const transfers = peers.filter((one) => isLoading(one) && !isIll(one));
  expect("joining: one transfer at a time", transfers.every(isStuck));
  const displaced = /in the place of member (\d+)/.exec(line)?.[1];
  if (displaced === undefined) return;
  const isGone = (peer: PeerStatus): boolean =>
    numberOf(peer.id) === Number(displaced) &&
    missedMs(fleet, leader, peer) >= fleet.site.replaceAfterMs;
  expect("forgetting: only a learner that has long been silent", peers.some(isGone));
}

/**
 * For how long the leader has had no answer in its term, or no connection in any role. An election
 * doesn't end a silence, but a new leader must give the peer time to answer.
 */
function missedMs({ site }: CheckedFleet, leader: Instance, peer: PeerStatus): number {
  if (peer.heardMsAgo < ELECTION_TIMEOUT_MS) return peer.heardMsAgo;
  const reachedAt = leader.pod.network.reachedAt.get(peer.id) ?? leader.startedAt;
  return Math.max(peer.heardMsAgo, site.clock.now() - reachedAt);
}

function checkForgetting({ fleet, leader, peers, number, expect }: Change): void {
  const isSilent = (peer: PeerStatus): boolean => {
    const ms = missedMs(fleet, leader, peer);
    if (numberOf(peer.id) !== number || ms < fleet.site.replaceAfterMs) return false;
    return ms >= fleet.site.forgetAfterMs || mayForgetEarly(fleet, leader, peer.id);
  };
  expect("forgetting: only a learner that has long been silent", peers.some(isSilent));
  // After a start since the last lookup, the leader can't know better.
  const since = fleet.site.clock.now() - fleet.site.forgetAfterMs;
  const isListed = fleet.all.some(({ volume, startedAt, address }) => {
    const isKnown = startedAt < since && leader.answer.includes(address);
    return isKnown && volume.number === number && volume.hasData;
  });
  const isKept =
    !isListed || fleet.site.judge.excuses("learner-not-in-answer", fleet.dns.faultyAt >= since);
  expect("forgetting: not while it is in DNS", isKept);
}

/** A learner that was scaled away must not hold back a release (votes-7). */
function mayForgetEarly(fleet: CheckedFleet, leader: Instance, id: NodeId): boolean {
  const all = fleet.instances.flatMap(({ pod }) => pod.parts?.member ?? []);
  const isOutdated = (old: Release | undefined): boolean =>
    all.some(({ machine }) => {
      const { version, commands } = machine.application.release;
      return version > (old?.version ?? 0) || [...commands].some((one) => !old?.commands.has(one));
    });
  const learner = partsOf(fleet, id)?.member;
  if (learner !== undefined && isOutdated(learner.machine.application.release)) return true;
  const { replica, machine } = leader.pod.parts?.member ?? {};
  const isUnknown = replica?.startOf(id) === undefined || isOutdated(machine?.application.agreed);
  return fleet.site.judge.excuses("learner-of-unknown-release", isUnknown);
}

/** Whether one of the three oldest replicas lacks a vote that a newer one should give up. */
export function isVoteDue(fleet: CheckedFleet, { voters }: Members): boolean {
  const all = fleet.all.map(({ volume: { id } }) => ({
    at: createdAt(fleet, id),
    hasVote: voters.includes(id),
    priority: priorityOf(fleet, id),
  }));
  const fourthAt = all.map(({ at }) => at).sort((a, b) => a - b)[3] ?? 0;
  const givers = all.filter(({ at, hasVote }) => at >= fourthAt && hasVote);
  const owed = all.filter(({ at, hasVote }) => at < fourthAt && !hasVote);
  return owed.some((old) => givers.some(({ priority }) => priority <= old.priority));
}

/** By the replica's own clock. The episode `redeploy` compares the outcome with the true order. */
function createdAt(fleet: CheckedFleet, id: NodeId): number {
  return partsOf(fleet, id)?.member.discovery?.who().createdAt ?? 0;
}

function priorityOf(fleet: CheckedFleet, id: NodeId): number {
  return partsOf(fleet, id)?.member.preferred?.priorities.own.priority ?? 1;
}

/** Of the last process that has opened this directory. */
function partsOf({ instances }: CheckedFleet, id: NodeId): Instance["pod"]["parts"] {
  return instances.findLast(({ volume, pod }) => volume.id === id && pod.parts)?.pod.parts;
}

/** Whether a working voter owes its vote to a seat (votes-6), or to an older replica (votes-12). */
function isOwed(fleet: CheckedFleet, members: Members, giver: NodeId, receiver: NodeId): boolean {
  if (numberOf(receiver) < DRAWN_MIN) return numberOf(receiver) <= 3 && numberOf(giver) > 3;
  const at = createdAt(fleet, giver);
  const older = receiversOf(members).filter((id) => id !== giver && createdAt(fleet, id) <= at);
  const mayKeep = priorityOf(fleet, giver) > priorityOf(fleet, receiver);
  return createdAt(fleet, receiver) < at && older.length >= 3 && !mayKeep;
}

/** The leader may not have noticed a process that has only just replaced one that closed. */
function seemsClosing(fleet: CheckedFleet, id: NodeId): boolean {
  const current = fleet.instanceOf(id);
  if (current === undefined) return false;
  const isNew = fleet.site.clock.now() - current.startedAt < NOTICE_MS;
  const previous = fleet.instances.findLast((one) => one !== current && one.volume.id === id);
  return current.isClosing || (isNew && previous?.isClosing === true);
}

function checkVotes({ fleet, leader, members, peers, expect }: Change): void {
  const now = fleet.site.clock.now();
  const before = members.outgoing.length > 0 ? members.outgoing : members.voters;
  const after = members.goal.length > 0 ? members.goal : members.voters;
  const silenceOf = (id: NodeId): number => peers.find((one) => one.id === id)?.heardMsAgo ?? 0;
  const hasWorked = (id: NodeId): boolean =>
    (fleet.instanceOf(id)?.workedAt ?? 0) > now - NOTICE_MS;
  const works = (id: NodeId): boolean =>
    fleet.instanceOf(id)?.isWorking === true && silenceOf(id) < NOTICE_MS / 2;
  const isKept = !isMajority(membersOf(before), works) || isMajority(membersOf(after), hasWorked);
  expect("votes: a working majority isn't taken away", isKept);
  const giver = before.find((id) => !after.includes(id));
  const isHandOver = giver !== undefined && seemsClosing(fleet, giver);
  for (const id of after.filter((one) => !before.includes(one))) {
    const receiver = fleet.instanceOf(id);
    // A process that has only just replaced a stable one may not have been noticed.
    const upMs = now - (receiver?.startedAt ?? now);
    const isStable = isHandOver || upMs >= STABLE_MS || upMs < NOTICE_MS;
    expect("votes: only a fit learner gets one", hasWorked(id) && isStable);
    expect(
      "votes: no closing member gets one",
      receiver === undefined || !leader.closers.has(receiver),
    );
  }
  if (giver === undefined || isHandOver) return;
  const isReturn = after.some((id) => !before.includes(id) && isOwed(fleet, members, giver, id));
  const isGone = peers.some(
    (one) => one.id === giver && missedMs(fleet, leader, one) >= fleet.site.replaceAfterMs,
  );
  expect("votes: a voter is swapped only after replaceAfterMs", isGone || isReturn);
  const stays = (id: NodeId): boolean => id !== giver && hasWorked(id);
  const check = "votes: a working voter leaves only a majority behind";
  expect(check, isGone || isMajority(membersOf(before), stays));
}
