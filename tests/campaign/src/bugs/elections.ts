/** Planted bugs in elections: up-to-date check, pre-vote, timers (paper §5.4.1; thesis §9.6). */

import type { PlantedBug } from "./bug.ts";
import { STUCK, WRONG } from "./checks.ts";

const ELECTION = "raft/election.js";
const STEP = "raft/step.js";

export const ELECTION_BUGS: readonly PlantedBug[] = [
  {
    name: "no-up-to-date-check",
    title: "A node votes for a candidate with an outdated log",
    cites: ["§5.4.1"],
    changes: [
      {
        file: ELECTION,
        find: "if (isUpToDate(raft, request.lastTerm, request.lastIndex))",
        put: "if (true)",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "up-to-date-by-length",
    title: "The longer log counts as more up to date, even if its last term is lower",
    cites: ["A6", "§5.4.1"],
    changes: [{ file: ELECTION, find: "if (lastTerm !== raft.log.lastTerm)", put: "if (false)" }],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "up-to-date-needs-both",
    title: "A log must be longer and have a later last term to count as up to date",
    cites: ["A6"],
    changes: [
      {
        file: ELECTION,
        find: "return lastTerm > raft.log.lastTerm;",
        put: "return lastTerm > raft.log.lastTerm && lastIndex >= raft.log.lastIndex;",
      },
    ],
    expect: STUCK,
    seedsMax: 4000,
    coveredBy: {
      file: "packages/raft/test/catalogue-votes.test.ts",
      name: "A6 the last term counts before the length: one entry of term 3 beats a hundred of term 2",
    },
  },
  {
    name: "pre-vote-spends-vote",
    title: "Granting a pre-vote uses up the vote",
    cites: ["thesis §9.6"],
    changes: [
      {
        file: ELECTION,
        find: `if (!preVote) {
        if (raft.vote === candidate)`,
        put: `{
        if (raft.vote === candidate)`,
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "pre-vote-raises-term",
    title: "A pre-vote request raises the term of its receiver",
    cites: ["C1", "thesis §9.6"],
    changes: [
      {
        file: STEP,
        find: "if (message.term > raft.term) {",
        put: `const asked = message.kind === "vote-request" ? message.electionTerm : 0;
    if (message.term > raft.term || asked > raft.term) {`,
      },
      {
        file: STEP,
        find: `if (!message.preVote)
                becomeFollower(raft, message.term, NO_NODE, "higher-term");`,
        put: `if (raft.role.kind !== "leader")
                becomeFollower(raft, message.electionTerm, NO_NODE, "higher-term");`,
      },
    ],
    expect: STUCK,
    seedsMax: 100,
  },
  {
    name: "pre-vote-refusal-unheard",
    title: "A rejected pre-vote doesn't report the higher term",
    cites: ["C4"],
    changes: [
      {
        file: STEP,
        find: `else {
            becomeFollower(raft, message.term, NO_NODE, "higher-term");`,
        put: `else if (message.kind !== "vote-response" || !message.preVote) {
            becomeFollower(raft, message.term, NO_NODE, "higher-term");`,
      },
    ],
    expect: STUCK,
    seedsMax: 2000,
  },
  {
    name: "hint-skips-pre-vote",
    title: "A node raises its term as soon as it is told that the leader is down",
    cites: ["fault:false-hint", "thesis §9.6"],
    changes: [
      {
        file: ELECTION,
        find: "becomePreCandidate(raft);",
        put: `if (raft.suspicion !== undefined) return campaign(raft, votersOf(raft.log.members));
    becomePreCandidate(raft);`,
      },
    ],
    expect: ["stickiness:"],
    seedsMax: 100,
  },
  {
    name: "hint-outlives-heartbeat",
    title: "A hint that the leader is down still counts after the leader is heard again",
    cites: ["fault:false-hint", "thesis §4.2.3"],
    changes: [{ file: STEP, find: "onLeaderHeard(raft);", put: ";" }],
    expect: ["stickiness:"],
    seedsMax: 200,
  },
  {
    name: "stale-message-deposes",
    title: "A leader steps down because of a lower term",
    cites: ["C10", "§5.1"],
    changes: [
      {
        file: STEP,
        find: `if (message.kind === "vote-request")
        onVoteRequest(raft, message);
    else if (message.kind === "append-request")`,
        put: `if (raft.role.kind === "leader")
        becomeFollower(raft, raft.term, NO_NODE, "other-leader");
    if (message.kind === "vote-request")
        onVoteRequest(raft, message);
    else if (message.kind === "append-request")`,
      },
    ],
    expect: STUCK,
    seedsMax: 3000,
  },
  {
    name: "timer-not-reset-by-append",
    title: "Messages from the leader don't reset the election timer",
    cites: ["§5.2", "C15"],
    changes: [{ file: "raft/role.js", find: "role.electionAt = nextElectionAt(raft);", put: "" }],
    expect: STUCK,
    seedsMax: 500,
  },
  {
    name: "timeouts-all-equal",
    title: "Election timeouts aren't random",
    cites: ["C16", "§9.3"],
    changes: [
      {
        file: "raft/state.js",
        find: "(raft.random % (electionTimeoutMaxMs - electionTimeoutMs))",
        put: "0",
      },
    ],
    expect: STUCK,
    seedsMax: 1000,
  },
  {
    name: "quorum-never-lost",
    title: "A leader that hears from no other node doesn't step down",
    cites: ["C8", "thesis §6.2"],
    changes: [
      {
        file: "raft/leading.js",
        find: "if (!hearsMajority(raft, leader))",
        put: "if (false)",
      },
    ],
    expect: STUCK,
    seedsMax: 1000,
  },
  {
    name: "quorum-check-strict",
    title: "A leader that hears from an exact majority steps down",
    cites: ["B7", "thesis §6.2"],
    changes: [
      {
        file: "raft/check-quorum.js",
        find: "return id === raft.config.id ||",
        put: "return id !== raft.config.id &&",
      },
    ],
    expect: STUCK,
    seedsMax: 100,
  },
];
