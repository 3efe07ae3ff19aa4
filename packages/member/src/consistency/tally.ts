/** Counts the reports about one check, from the view of one member (application-11). */

import type { Index, NodeId } from "@holdfast/raft";
import { type Check, differenceOf, type Report } from "./digests.ts";
import type { Aspect, Basis, Past } from "./ledger-entries.ts";
import { hasVote, isWrong } from "./lineage.ts";
import type { Marks } from "./state-digest.ts";

export interface Electorate {
  readonly self: NodeId;
  readonly voters: readonly NodeId[];
  /** All other members, with the learners. */
  readonly peers: readonly NodeId[];
  /** The learners that have left the deployment, and the last entry that they may have answered. */
  readonly departed?: { readonly ids: readonly NodeId[]; readonly answered: Index };
}

/** Only members with the same version can be compared. The others count as silent. */
export interface Tally {
  /** A majority of votes is for what this member has. */
  readonly isConfirmed: boolean;
  /** The same if members of version 0.3 had a vote. They don't say where their state is from. */
  readonly isPlausible: boolean;
  /** A majority of the voters that can be compared has the same, wherever they have it from. */
  readonly isShared: boolean;
  /** All members have the same, whatever their votes. */
  readonly isUnanimous: boolean;
  /** No more reports will come. */
  readonly isComplete: boolean;
  /** The peers that haven't reported. */
  readonly silent: readonly NodeId[];
  /** The members of a majority of votes for something else; empty if there is none. */
  readonly majority: readonly NodeId[];
  /** That majority, or else all that differ and aren't outvoted, and in what the first does. */
  readonly others: readonly NodeId[];
  readonly subject: string;
  readonly same: readonly NodeId[];
  /** One of `same` is `live`. */
  readonly isBacked: boolean;
  /** One of `others` may be `live`, while neither this member nor one of `same` is. */
  readonly isSuspect: boolean;
  /** The peers that haven't said that their replay has differed, or that they are outvoted. */
  readonly unchanged: readonly NodeId[];
  /** One of those has reported. */
  readonly hasSoundPeer: boolean;
  /** The peers that have said so. */
  readonly changed: readonly NodeId[];
  /** The last entry that a peer has answered which differs from this member, or from its past. */
  readonly contestedUpTo: Index;
  /** All have other code now, and this member has saved all that any of them has answered. */
  readonly heir: NodeId | undefined;
}

type Ballot = Report & { readonly id: NodeId };

export function tallyOf(
  check: Check,
  aspect: Aspect,
  own: { readonly marks: Marks; readonly basis: Basis; readonly past?: Past },
  { self, voters, peers, departed }: Electorate,
): Tally {
  const all = [...(check.reports.get(aspect) ?? [])]
    .filter(([id]) => peers.includes(id))
    .map(([id, report]) => ({ id, ...report }))
    .sort((a, b) => a.id - b.id);
  const alike = all.filter(({ ahead }) => ahead === check.ahead);
  const having = (marks: Marks): Ballot[] =>
    alike.filter((other) => differenceOf(marks, other.marks) === undefined);
  const same = having(own.marks);
  const ballot = { id: self, ahead: check.ahead, ...own };
  const side = [ballot, ...same];
  const differing = alike.filter((one) => !same.includes(one) && one.basis !== "outvoted");
  const majority = differing
    .map(({ marks }) => majorityIn(having(marks), voters))
    .find(({ length }) => length > 0);
  const others = majority ?? differing;
  const wrong = all.filter(({ basis }) => isWrong(basis));
  const silent = peers.filter((id) => !idsOf(all).includes(id));
  const votersIn = (group: readonly Ballot[]): number =>
    group.filter(({ id }) => voters.includes(id)).length;
  return {
    isConfirmed: majorityIn(side, voters).length > 0,
    isPlausible:
      majorityIn(
        side.map((one) => ({ ...one, basis: one.basis ?? "live" })),
        voters,
      ).length > 0,
    isShared: 2 * votersIn(side) > voters.length - (votersIn(all) - votersIn(alike)),
    isUnanimous: same.length === peers.length,
    isComplete: all.length === peers.length,
    silent,
    majority: idsOf(majority ?? []),
    others: idsOf(others),
    subject: differenceOf(own.marks, others[0]?.marks ?? own.marks) ?? "",
    same: idsOf(same),
    isBacked: same.some(isLive),
    isSuspect: !side.some(isLive) && others.some((one) => isLive(one) || one.basis === undefined),
    unchanged: peers.filter((id) => !idsOf(wrong).includes(id)),
    hasSoundPeer: all.length > wrong.length,
    changed: idsOf(wrong),
    contestedUpTo: answeredBy([...others, ...all.filter(({ basis }) => basis === "changed")]),
    heir: heirAmong([ballot, ...all], answeredBySilent(silent, departed)),
  };
}

/** A member of version 0.4 doesn't say, and may have answered anything. */
function answeredBy(group: readonly Ballot[]): Index {
  return Math.max(0, ...group.map(({ past }) => past?.answered ?? Number.POSITIVE_INFINITY));
}

/** A silent member that is still deployed may have the earlier code, and go on answering. */
function answeredBySilent(silent: readonly NodeId[], departed: Electorate["departed"]): Index {
  const limitOf = (id: NodeId): Index =>
    departed?.ids.includes(id) ? departed.answered : Number.POSITIVE_INFINITY;
  return Math.max(0, ...silent.map(limitOf));
}

function heirAmong(all: readonly Ballot[], unreported: Index): NodeId | undefined {
  if (all.some(({ basis }) => basis !== "changed")) return undefined;
  const reserves = all.map(({ past }) => past?.reserve ?? 0);
  const needed = Math.max(1, answeredBy(all), unreported, ...reserves);
  const able = all.filter(({ past }) => (past?.reserve ?? 0) >= needed);
  return able.length === 0 ? undefined : Math.min(...idsOf(able));
}

/**
 * The votes among members that agree; empty unless they are a majority. A single voter is no
 * evidence against a learner. Members that have all restarted may have replayed the log with the
 * same changed code, in the part that no check covers, so one of them must be `live`.
 */
function majorityIn(group: readonly Ballot[], voters: readonly NodeId[]): readonly Ballot[] {
  const votes = group.filter(({ id, basis }) => voters.includes(id) && hasVote(basis));
  const isMajority = votes.length > 1 && 2 * votes.length > voters.length;
  return isMajority && votes.some(isLive) ? votes : [];
}

function isLive({ basis }: Ballot): boolean {
  return basis === "live";
}

function idsOf(ballots: readonly Ballot[]): readonly NodeId[] {
  return ballots.map(({ id }) => id);
}
