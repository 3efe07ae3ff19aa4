/** The configurations that a change of members would go through, for a dry run. */

import { assert, type Members, membersText, NO_NODE, nextStep, withRequest } from "@holdfast/raft";
import { type MemberChange, numbered, requestOf } from "./member-changes.ts";

export type PlannedChange = Exclude<MemberChange, { readonly do: "lead" }>;

/** Throws `MembersError` if the change doesn't fit these members. */
export function stepsOf(members: Members, change: PlannedChange, random: () => number): string[] {
  const steps: string[] = [];
  let next = withRequest(members, requestOf(members, change, random), members.version + 1);
  // Leadership moves whenever the leader would lose its vote.
  const wanted = next.goal.length > 0 ? next.goal : next.voters;
  for (;;) {
    steps.push(membersText(numbered(next)));
    const leader = next.voters.find((id) => wanted.includes(id)) ?? next.voters[0] ?? NO_NODE;
    const step = nextStep(next, leader, () => true);
    assert(step?.kind !== "wait", "membership: a plan waits although all have caught up");
    if (step?.kind !== "append") return steps;
    next = step.members;
  }
}
