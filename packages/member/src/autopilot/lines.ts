/** The lines in the log about changes of members, as predicates about the leader. */

import type { Members } from "@holdfast/raft";
import { receiversOf } from "@holdfast/raft";
import { listed, numbersOf, replacementsIn } from "@holdfast/replica";
import { recordsOf } from "../membership/member-changes.ts";
import type { Decision } from "./policy.ts";

/** About a closing member. */
export const KEPT_VOTE: string =
  "closes with its vote, as no other member has taken it over in time: if it doesn't return, " +
  "a learner gets the vote once a majority runs";

/** About a closing member too. */
export function neededLine(graceMs: number): string {
  const limit = `for up to ${Math.ceil(graceMs / 1000)} s`;
  return `waits ${limit} before it closes, as the other voters aren't a majority without it`;
}

export function lineOf({ kind, from, to, request }: Decision, replaceAfterMs: number): string {
  const [giver, receiver] = [listed(from), listed(to)];
  const silence = `has been silent for ${Math.ceil(replaceAfterMs / 1000)} s`;
  switch (kind) {
    case "admit": {
      const address = request.nodes.find(({ id }) => id === to[0])?.address;
      const place = from.length === 0 ? "" : `, in the place of ${giver}, which ${silence}`;
      return `admits ${receiver} at ${address} as a learner${place}`;
    }
    case "promote":
      return `promotes ${receiver}, so that three members vote`;
    case "swap":
      return `moves the vote of ${giver}, which ${silence}, to ${receiver}`;
    case "hand-over":
      return `moves the vote of ${giver}, which is closing, to ${receiver}`;
    case "return":
      return `returns the vote of ${giver} to ${receiver}, as the first three replicas stay longest`;
    case "withdraw":
      return `withdraws the vote that was meant for ${giver}, which is silent or closing`;
    case "forget":
      return `forgets ${giver}, a learner that is silent and isn't in DNS`;
  }
}

/**
 * The members that the last request has asked for, such as `1 2 3 +4`. The steps of a change don't
 * alter this text, and neither does a new address or directory.
 */
export function wantedText(members: Members): string {
  const voters = numbersOf(members.goal.length > 0 ? members.goal : members.voters);
  const learners = numbersOf(members.learners).filter((number) => !voters.includes(number));
  return [...voters, ...learners.map((number) => `+${number}`)].join(" ");
}

/** The replica replaces lost directories by itself (identity-7), so only the members show it. */
export function replacementLines(before: Members, after: Members): readonly string[] {
  const had = recordsOf(before).filter(({ storeId }) => storeId !== 0);
  const begun = recordsOf(after).filter(({ id, name }) => {
    return had.every((old) => old.id !== id) && had.some((old) => old.name === name);
  });
  const withdrawn = replacementsIn(before).filter(({ next }) => !receiversOf(after).includes(next));
  return [
    ...begun.map(
      ({ id, address }) => `replaces ${listed([id])} with a new directory at ${address}`,
    ),
    ...withdrawn.map(({ old }) => `withdraws the replacement of ${listed([old])}, which is silent`),
  ];
}
