/** The ways in which a member can differ, and what it tells its operator about each. */

import type { Problem } from "@holdfast/cluster/internal";
import type { Index, NodeId } from "@holdfast/raft";
import { listed } from "@holdfast/replica/internal";
import type { Tally } from "./tally.ts";

export interface Difference extends Omit<Problem, "isDifference"> {
  /** What differs, as in `Marks`. */
  readonly subject: string;
  /** The check that has shown it. */
  readonly index: Index;
  /** The members that have something else, or after a replay may have the earlier state. */
  readonly others: readonly NodeId[];
  /** They are right, or may have the earlier state. So this member must not serve. */
  readonly isQuarantined: boolean;
}

export interface Place extends Pick<Difference, "subject" | "index"> {
  /** A majority has shown it, and not this member's own earlier report. */
  readonly isOutvoted?: boolean;
}

const CAUSES =
  "commands may use only their arguments (no clock, time zone or Math.random), queries must " +
  "change nothing, and changed code needs a new version with the old one as previous";
const INEXACT = "upgrade is exact only if the new machine names the old one as previous";
const ADOPT = "choose the member that is right with `holdfast member adopt`";

export function resultsDiffer(index: Index, tally: Tally): Difference {
  return {
    ...differing(index, tally, `: ${CAUSES}; if the states differ too, ${ADOPT}`),
    isQuarantined: false,
    isTrouble: false,
  };
}

export function outvoted(index: Index, tally: Tally): Difference {
  const rest = `, and takes their copy before it serves again: ${CAUSES}; if this lasts, ${ADOPT}`;
  return { ...differing(index, tally, rest), isQuarantined: true, isTrouble: true };
}

/** `isConverted`: an `upgrade` without `previous` is the likely cause. */
export function disputed(
  index: Index,
  tally: Tally,
  { isConverted, isTrouble }: { readonly isConverted: boolean; readonly isTrouble: boolean },
): Difference {
  const cause = isConverted ? INEXACT : CAUSES;
  const rest = `, and no majority agrees independently: ${cause}; correct that, then ${ADOPT}`;
  return { ...differing(index, tally, rest), isQuarantined: false, isTrouble };
}

/** `others` may have the state that this member had before. */
export function replayDiffers(place: Place, others: readonly NodeId[]): Difference & Place {
  const { subject, index, isOutvoted = false } = place;
  const isQuarantined = others.length > 0;
  const what = isOutvoted
    ? `differs in ${subject} from the majority (entry ${index}) right after its restart`
    : `differs in ${subject} from what it had at entry ${index} before its restart`;
  const text = isQuarantined
    ? `${what}, and doesn't serve while ${listed(others)} may have that state: ${CAUSES}; start the code from before, or ${ADOPT}`
    : `${what}: ${CAUSES}; start the code from before, or accept this with \`holdfast member adopt\``;
  return { subject, index, isOutvoted, others, text, isQuarantined, isTrouble: isQuarantined };
}

function differing(
  index: Index,
  { subject, others }: Tally,
  rest: string,
): Omit<Difference, "isQuarantined" | "isTrouble"> {
  const text = `differs from ${listed(others)} in ${subject} (entry ${index})${rest}`;
  return { subject, index, others, text };
}
