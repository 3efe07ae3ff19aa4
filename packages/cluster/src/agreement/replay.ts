/**
 * Compares what replaying the log has led to with what this member had reported before its restart,
 * and with the other members (application-14).
 */

import type { NodeId } from "@holdfast/raft";
import type { Difference, Place } from "./difference.ts";
import { type Check, differenceOf } from "./digests.ts";
import type { Tally } from "./tally.ts";

/**
 * Adds the first place at which each member had reported something else, as this one may not know
 * its id yet. A later version that has converted nothing must arrive where the version of that time
 * did.
 */
export function noteUnlike(
  unlike: Map<NodeId, Place>,
  { index, own, reports, ahead }: Check,
  isConverted: boolean,
): void {
  const versions = isConverted ? [ahead] : [ahead, 0];
  for (const [aspect, marks] of own) {
    for (const [member, report] of reports.get(aspect) ?? []) {
      const wasWrong = report.basis === "changed" || report.basis === "outvoted";
      if (wasWrong || !versions.includes(report.ahead) || unlike.has(member)) continue;
      const subject = differenceOf(marks, report.marks);
      if (subject !== undefined) unlike.set(member, { subject, index });
    }
  }
}

/** Whether a round shows that the replay has led to the right state after all. */
export function isVindicated(round: readonly Tally[]): boolean {
  return round.every(
    ({ isConfirmed, isBacked, others }) => isConfirmed || (isBacked && others.length === 0),
  );
}

/** The members that may still have the earlier state. See `View` for `isOpaque`. */
export function holdersIn(
  round: readonly Tally[],
  known: Difference,
  isOpaque: boolean,
): readonly NodeId[] {
  const peersThat = (test: (id: NodeId, tally: Tally) => boolean): NodeId[] => [
    ...new Set(round.flatMap((tally) => tally.unchanged.filter((id) => test(id, tally)))),
  ];
  const differing = peersThat((id, { others }) => others.includes(id));
  const possible = peersThat((id, { same }) => isOpaque || !same.includes(id));
  // Once it serves, only evidence stops it again.
  return differing.length > 0 || !known.isQuarantined ? differing : possible;
}
