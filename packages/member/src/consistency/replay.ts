/**
 * Compares what replaying the log has led to with what this member had reported before its restart,
 * and with the other members (application-14).
 */

import type { NodeId } from "@holdfast/raft";
import type { Place } from "./difference.ts";
import { type Check, differenceOf } from "./digests.ts";
import { isWrong } from "./lineage.ts";
import type { Tally } from "./tally.ts";

export interface Unlike extends Place {
  /** The states differ there, and no other member has had this one. */
  readonly isNew: boolean;
}

/**
 * Adds the first place at which each member had reported something else, as this one may not know
 * its id yet. A later version that has converted nothing must arrive where the version of that time
 * did.
 */
export function noteUnlike(
  unlike: Map<NodeId, Unlike>,
  { index, own, reports, ahead }: Check,
  isConverted: boolean,
): void {
  const versions = isConverted ? [ahead] : [ahead, 0];
  for (const [aspect, marks] of own) {
    const subjects = [...(reports.get(aspect) ?? [])]
      .filter(([, one]) => !isWrong(one.basis) && one.past?.isHeld !== true)
      .filter(([, one]) => versions.includes(one.ahead))
      .map(([member, one]) => ({ member, subject: differenceOf(marks, one.marks) }));
    const isNew = aspect === "state" && subjects.every(({ subject }) => subject !== undefined);
    for (const { member, subject } of subjects) {
      const known = unlike.get(member);
      if (subject === undefined || (known !== undefined && (known.isNew || !isNew))) continue;
      unlike.set(member, { subject, index, isNew });
    }
  }
}

/** Whether a round shows that the replay has led to the right state after all. */
export function isVindicated(round: readonly Tally[]): boolean {
  return round.every(
    ({ isConfirmed, isBacked, others }) => isConfirmed || (isBacked && others.length === 0),
  );
}

/** The members that may still have the earlier state. `isBlind`: equal digests prove nothing. */
export function holdersIn(round: readonly Tally[], isBlind: boolean): readonly NodeId[] {
  const peersThat = (test: (id: NodeId, tally: Tally) => boolean): NodeId[] => [
    ...new Set(round.flatMap((tally) => tally.unchanged.filter((id) => test(id, tally)))),
  ];
  const differing = peersThat((id, { others }) => others.includes(id));
  const possible = peersThat((id, { same }) => isBlind || !same.includes(id));
  return differing.length > 0 ? differing : possible;
}
