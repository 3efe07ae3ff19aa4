/** Planted bugs in changes of the members (thesis §4; catalogue section D). */

import type { PlantedBug } from "./bug.ts";
import { STUCK, WRONG } from "./checks.ts";

const CHANGES = "raft/member-changes.js";
const STEPS = "raft/membership.js";
const COMMIT = "raft/commit.js";
const LOG = "raft/log.js";
const ELECTION = "raft/election.js";

/** Code for a configuration in which everybody in these two lists votes. */
function votersFrom(one: string, other: string): string {
  const ids = `...log.members.${one}, ...log.members.${other}`;
  return `{ voters: [...new Set([${ids}])], outgoing: [] }`;
}

export const MEMBER_BUGS: readonly PlantedBug[] = [
  {
    name: "members-before-first-commit",
    title: "A leader changes the members before it has committed an entry of its own term",
    cites: ["D1", "thesis §4.1"],
    changes: [{ file: CHANGES, find: "&& log.termAt(commit) === term", put: "" }],
    expect: WRONG,
    seedsMax: 200,
  },
  {
    name: "members-two-changes",
    title: "A second change begins before the first is committed",
    cites: ["D5", "thesis §4.1"],
    changes: [{ file: CHANGES, find: "log.membersIndex <= commit &&", put: "" }],
    expect: WRONG,
    seedsMax: 200,
  },
  {
    name: "members-joint-commit",
    title: "A joint configuration commits with a majority of all its voters, not of both halves",
    cites: ["thesis §4.3"],
    changes: [
      {
        file: COMMIT,
        find: "reachedByMajority(log.members,",
        put: `reachedByMajority(${votersFrom("voters", "outgoing")},`,
      },
    ],
    expect: WRONG,
    seedsMax: 500,
  },
  {
    name: "members-joint-election",
    title: "During a change, the new voters alone elect a leader",
    cites: ["thesis §4.3"],
    changes: [
      {
        file: ELECTION,
        find: 'tally(raft.log.members, votes, refusals) === "won"',
        put: 'tally({ ...raft.log.members, outgoing: [] }, votes, refusals) === "won"',
      },
    ],
    expect: WRONG,
    seedsMax: 500,
  },
  {
    name: "members-never-joint",
    title: "Several voters are exchanged in one step",
    cites: ["thesis §4.1"],
    changes: [
      {
        file: STEPS,
        find: "if (added.length + without(voters, goal).length > 1)",
        put: "if (false)",
      },
    ],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "members-learner-counted",
    title: "Learners count for the majority that commits an entry",
    cites: ["thesis §4.2.1"],
    changes: [
      {
        file: COMMIT,
        find: "reachedByMajority(log.members,",
        put: `reachedByMajority(${votersFrom("voters", "learners")},`,
      },
    ],
    // A learner that lags also holds commits up.
    expect: [...WRONG, "liveness: a member is not taken in"],
    seedsMax: 500,
  },
  {
    name: "members-truncated-stay",
    title: "A configuration stays in effect after its entry was truncated",
    cites: ["D8", "§6"],
    changes: [
      {
        file: LOG,
        find: "while (this.configurations.at(-1).index >= from)",
        put: "while (false)",
      },
    ],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "members-lost-in-snapshot",
    title: "A node that installs a snapshot keeps the members that it had before",
    cites: ["D8", "thesis §5"],
    changes: [
      {
        file: LOG,
        find: "this.configurations.length = 0;",
        put: "members = this.members; this.configurations.length = 0;",
      },
    ],
    expect: [...WRONG, ...STUCK],
    seedsMax: 1000,
  },
  {
    name: "members-newest-in-snapshot",
    title: "A snapshot has the newest members instead of those as of its index",
    cites: ["D4", "thesis §5"],
    changes: [{ file: "raft/compaction.js", find: "log.membersAt(index)", put: "log.members" }],
    expect: [...WRONG, ...STUCK],
    seedsMax: 1000,
  },
  {
    name: "members-of-the-options",
    title: "After a restart the members come from the options, not from the snapshot",
    cites: ["D4"],
    changes: [
      {
        file: "raft/state.js",
        find: "snapshot?.members ?? config.members",
        put: "config.members",
      },
    ],
    expect: [...WRONG, ...STUCK],
    seedsMax: 1000,
  },
  {
    name: "members-removed-leader",
    title: "A leader removes itself and continues to lead",
    cites: ["D10", "thesis §4.2.2"],
    changes: [
      {
        file: STEPS,
        find: "goal.includes(leader) ? append(settled(members, goal)) : HAND_OVER",
        put: "append(settled(members, goal))",
      },
    ],
    expect: WRONG,
    seedsMax: 200,
  },
];
