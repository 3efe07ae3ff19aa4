/** Planted bugs in granting, storing and counting votes (paper §5.1, §5.2; thesis §3.8). */

import type { Change, PlantedBug } from "./bug.ts";
import { STUCK, WRONG } from "./checks.ts";

const ELECTION = "raft/election.js";
const ROLE = "raft/role.js";

/** Pre-votes are counted by the same code as votes. */
const MISCOUNTED = [...WRONG, "stickiness: a node raises its term without a majority of pre-votes"];

const KEEP_ELECTION_OPEN: Change = {
  file: ROLE,
  find: "raft.isElectionOpen = false;\n    raft.removedAt = 0;",
  put: "raft.removedAt = 0;",
};

export const VOTE_BUGS: readonly PlantedBug[] = [
  {
    name: "vote-not-persisted",
    title: "A vote isn't written if its term is already on disk",
    cites: ["A4", "Fig. 2"],
    changes: [
      {
        file: "raft/outbox.js",
        find: "raft.writtenTerm !== raft.term || raft.writtenVote !== raft.vote",
        put: "raft.writtenTerm !== raft.term",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "term-not-persisted",
    title: "A higher term learned from another node isn't written",
    cites: ["A1", "A9", "§5.1"],
    changes: [
      {
        file: "raft/outbox.js",
        find: "raft.writtenTerm !== raft.term || raft.writtenVote !== raft.vote",
        put: "raft.writtenVote !== raft.vote",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "vote-answered-before-fsync",
    title: "A vote is granted before it is on disk",
    cites: ["A2", "thesis §3.8"],
    changes: [
      { file: ELECTION, find: "emit(raft, response);", put: "raft.outbox.send.push(response);" },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "vote-durable-by-term",
    title: "A vote counts as durable as soon as its term is",
    cites: ["A2", "A12"],
    changes: [
      {
        file: "raft/state.js",
        find: "return raft.durableTerm === raft.term && raft.durableVote === raft.vote;",
        put: "return raft.durableTerm === raft.term;",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "candidate-asks-before-fsync",
    title: "A candidate requests votes before its term and its vote for itself are on disk",
    cites: ["A1"],
    changes: [
      {
        file: ELECTION,
        find: "emit(raft, voteRequest(raft, voter, false, raft.term));",
        put: "raft.outbox.send.push(voteRequest(raft, voter, false, raft.term));",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "own-vote-before-fsync",
    title: "A candidate counts its vote for itself before it is on disk",
    cites: ["A1", "A12", "thesis §3.8"],
    changes: [
      {
        file: ELECTION,
        find: "emit(raft, voteRequest(raft, voter, false, raft.term));",
        put: "raft.outbox.send.push(voteRequest(raft, voter, false, raft.term));",
      },
      { file: ROLE, find: "granted: [],", put: "granted: [raft.config.id]," },
      {
        file: ROLE,
        find: 'assert(raft.durableTerm === raft.term, "becomeLeader: own vote is not on disk");',
        put: "",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "vote-forgotten-at-restart",
    title: "A restart recovers the term but not the vote",
    cites: ["A3", "A4"],
    changes: [
      {
        file: "raft/state.js",
        find: "vote: isBehind ? NO_NODE : hardState.vote,",
        put: "vote: NO_NODE,",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "votes-twice",
    title: "A node votes for two candidates in one term",
    cites: ["A4", "§5.2"],
    changes: [
      {
        file: ELECTION,
        find: "if (raft.vote !== NO_NODE && raft.vote !== from)",
        put: "if (false)",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "vote-freed-on-step-down",
    title: "A candidate clears its vote when it finds a leader in its term",
    cites: ["A3", "A11"],
    changes: [{ file: ROLE, find: "if (term > raft.term) {", put: "if (term >= raft.term) {" }],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "vote-kept-over-terms",
    title: "A higher term doesn't clear the vote",
    cites: ["§5.1"],
    changes: [{ file: ROLE, find: "raft.vote = NO_NODE;", put: "" }],
    expect: STUCK,
    seedsMax: 100,
  },
  {
    name: "candidate-keeps-votes",
    title: "A candidate keeps the votes of its previous election",
    cites: ["A7", "A10"],
    changes: [{ file: ROLE, find: "granted: [],", put: "granted: [...votesOf(raft.role)]," }],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "stale-vote-counted",
    title: "A vote from an earlier term counts",
    cites: ["A7"],
    changes: [
      {
        file: ELECTION,
        find: "if (response.electionTerm !== raft.term) {",
        put: "if (false) {",
      },
    ],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "duplicate-vote-counted",
    title: "A repeated vote counts twice",
    cites: ["A7"],
    changes: [
      {
        file: ELECTION,
        find: "if (role.granted.includes(response.from) || role.refused.includes(response.from))",
        put: "if (false)",
      },
      {
        file: "raft/quorum.js",
        find: "if (isMajority(members, (id) => granted.includes(id)))",
        put: "if (granted.length >= majorityOf(members.voters.length))",
      },
    ],
    expect: MISCOUNTED,
    seedsMax: 300,
  },
  {
    name: "term-led-twice",
    title: "A late vote makes a leader that stepped down lead the same term again",
    cites: ["A10", "§5.2"],
    changes: [
      {
        file: ELECTION,
        find: "if (response.electionTerm !== raft.term || !raft.isElectionOpen)",
        put: "if (response.electionTerm !== raft.term || raft.vote !== raft.config.id)",
      },
      {
        file: ELECTION,
        find: "if (!isHardStateDurable(raft) || !raft.isElectionOpen)",
        put: "if (!isHardStateDurable(raft) || raft.vote !== raft.config.id)",
      },
      {
        file: ROLE,
        find: 'assert(raft.isElectionOpen, "becomeLeader: a term is led once");',
        put: "",
      },
      {
        file: "raft/invariants.js",
        find: 'assert(raft.isElectionOpen, "pre-candidate: holds votes of no election");',
        put: "",
      },
    ],
    expect: WRONG,
    seedsMax: 5000,
    coveredBy: {
      file: "packages/raft/test/late-votes.test.ts",
      name: "A10 a node that led a term and stepped down can't be elected in it again by a late vote",
    },
  },
  {
    name: "election-outlasts-winner",
    title: "A candidate that hears the winner keeps its election open",
    cites: ["§5.2", "thesis §4.1"],
    changes: [KEEP_ELECTION_OPEN],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "late-vote-for-new-members",
    title:
      "A late vote counts against the members that the winner has brought, and nothing asserts",
    cites: ["§5.2", "thesis §4.1"],
    changes: [
      KEEP_ELECTION_OPEN,
      { file: ROLE, find: "assert(raft.log.lastTerm < raft.term,", put: "assert(true," },
      { file: "raft/invariants.js", find: "checkOpenElection(raft);", put: ";" },
      { file: "raft/invariants.js", find: "assert(isSameLog ||", put: "assert(true ||" },
    ],
    expect: WRONG,
    seedsMax: 5000,
    coveredBy: {
      file: "packages/raft/test/late-votes.test.ts",
      name: "elections-2 a late vote elects no second leader after five voters become three by an entry",
    },
  },
  {
    name: "vote-quorum-short",
    title: "One vote less than a majority wins an election",
    cites: ["B7"],
    changes: [
      {
        file: "raft/quorum.js",
        find: "if (isMajority(members, (id) => granted.includes(id)))",
        put: `const yes = members.voters.filter((id) => granted.includes(id)).length;
    if (yes >= Math.max(1, majorityOf(members.voters.length) - 1))`,
      },
    ],
    expect: MISCOUNTED,
    seedsMax: 100,
  },
  {
    name: "vote-quorum-even",
    title: "Half of an even number of voters wins an election",
    cites: ["B7"],
    changes: [
      {
        file: "raft/quorum.js",
        find: "if (isMajority(members, (id) => granted.includes(id)))",
        put: `const yes = members.voters.filter((id) => granted.includes(id)).length;
    if (yes >= Math.ceil(members.voters.length / 2))`,
      },
    ],
    expect: WRONG,
    seedsMax: 200,
  },
];
