/** Sorts the reports about one check, from the view of one member (application-11). */

import type { Index, NodeId } from "@holdfast/raft";
import { type Check, differenceOf, type Report } from "./digests.ts";
import { type Aspect, type Basis, isWrong, type Past } from "./ledger-entries.ts";
import type { Marks } from "./state-digest.ts";

export interface Electorate {
  readonly self: NodeId;
  readonly voters: readonly NodeId[];
  /** All other members, with the learners. */
  readonly peers: readonly NodeId[];
  /** The learners that have left the deployment, and the last entry that they may have answered. */
  readonly departed?: { readonly ids: readonly NodeId[]; readonly answered: Index };
}

/** Only members with the same version can be compared. The others neither agree nor differ. */
export interface Tally {
  /** A majority of the voters that can be compared has the same. Backups wait for that. */
  readonly isShared: boolean;
  /** The peers that haven't reported. */
  readonly silent: readonly NodeId[];
  /** The peers that have said that they have stopped serving, and all the other peers. */
  readonly changed: readonly NodeId[];
  readonly unchanged: readonly NodeId[];
  /** Those of `unchanged` that have the same as this member. */
  readonly same: readonly NodeId[];
  /** One of `same` serves. */
  readonly isBacked: boolean;
  /** Those of `unchanged` that have something else, and in what the first of them differs. */
  readonly others: readonly NodeId[];
  readonly subject: string;
  /** Those of `others` that serve, in groups with equal hashes. */
  readonly rivals: readonly (readonly NodeId[])[];
  /** The last entry that one of `changed` has answered. */
  readonly contestedUpTo: Index;
  /**
   * If all have other code now: the members that have saved all that any member has answered, one
   * for each state that was saved. If there are several, callers may have seen any of them.
   */
  readonly heirs: readonly NodeId[];
}

type Ballot = Pick<Report, "marks" | "basis" | "ahead" | "past"> & { readonly id: NodeId };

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
  const ballot = { id: self, ahead: check.ahead, ...own };
  const changed = all.filter(({ basis }) => isWrong(basis));
  const alike = all.filter(({ ahead }) => ahead === check.ahead);
  const sound = alike.filter((one) => !changed.includes(one));
  const same = sound.filter((one) => isEqual(one, ballot));
  const others = sound.filter((one) => !same.includes(one));
  const rivals = others.filter(isLive);
  const silent = peers.filter((id) => !idsOf(all).includes(id));
  const votersIn = (group: readonly Ballot[]): number =>
    group.filter(({ id }) => voters.includes(id)).length;
  const sharing = [ballot, ...alike.filter((one) => isEqual(one, ballot))];
  return {
    isShared: 2 * votersIn(sharing) > voters.length - (votersIn(all) - votersIn(alike)),
    silent,
    changed: idsOf(changed),
    unchanged: peers.filter((id) => !idsOf(changed).includes(id)),
    same: idsOf(same),
    isBacked: same.some(isLive),
    others: idsOf(others),
    subject: differenceOf(own.marks, (rivals[0] ?? others[0] ?? own).marks) ?? "",
    rivals: groupsIn(rivals, isEqual).map(idsOf),
    contestedUpTo: answeredBy(changed),
    heirs: heirsAmong([ballot, ...all], answeredBySilent(silent, departed)),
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

function heirsAmong(all: readonly Ballot[], unreported: Index): readonly NodeId[] {
  if (all.some(({ basis }) => basis !== "changed")) return [];
  const reserves = all.map(({ past }) => past?.reserve ?? 0);
  const needed = Math.max(1, answeredBy(all), unreported, ...reserves);
  const able = all.filter(({ past }) => (past?.reserve ?? 0) >= needed);
  const groups = groupsIn(able, (one, other) => one.past?.checksum === other.past?.checksum);
  return groups.map((group) => Math.min(...idsOf(group)));
}

function groupsIn(
  ballots: readonly Ballot[],
  isAlike: (one: Ballot, other: Ballot) => boolean,
): readonly (readonly Ballot[])[] {
  const firsts = ballots.filter((one) => ballots.find((other) => isAlike(one, other)) === one);
  return firsts.map((first) => ballots.filter((one) => isAlike(one, first)));
}

function isEqual(one: Ballot, other: Ballot): boolean {
  return differenceOf(one.marks, other.marks) === undefined;
}

function isLive({ basis }: Ballot): boolean {
  return basis === "live";
}

function idsOf(ballots: readonly Ballot[]): readonly NodeId[] {
  return ballots.map(({ id }) => id);
}
