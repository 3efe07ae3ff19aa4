/** Planted bugs in leadership transfer (thesis §3.10). */

import type { PlantedBug } from "./bug.ts";
import { STUCK, WRONG } from "./checks.ts";

const TRANSFER = "raft/transfer.js";
const ELECTION = "raft/election.js";

export const TRANSFER_BUGS: readonly PlantedBug[] = [
  {
    name: "transfer-takes-commands",
    title: "A leader appends commands while it hands over",
    cites: ["C13", "thesis §3.10"],
    changes: [
      {
        file: "raft/propose.js",
        find: "if (role.transfer !== undefined)",
        put: "if (false)",
      },
    ],
    expect: WRONG,
    seedsMax: 200,
  },
  {
    name: "transfer-never-fails",
    title: "A leader takes no commands until the target takes over, even if it is dead",
    cites: ["C13"],
    changes: [{ file: TRANSFER, find: "if (now >= transfer.until)", put: "if (false)" }],
    expect: STUCK,
    seedsMax: 1000,
  },
  {
    name: "transfer-vote-twice",
    title: "A node that has voted also votes for a candidate that the leader has chosen",
    cites: ["C12", "§5.2"],
    changes: [
      {
        file: ELECTION,
        find: "if (raft.vote !== NO_NODE && raft.vote !== from)",
        put: "if (!request.forced && raft.vote !== NO_NODE && raft.vote !== from)",
      },
    ],
    expect: WRONG,
    seedsMax: 4000,
    coveredBy: {
      file: "packages/raft/test/catalogue-votes.test.ts",
      name: "C12 a node that has voted refuses even the candidate that a leader has chosen",
    },
  },
  {
    name: "transfer-always-forced",
    title: "Every candidate says that the leader has chosen it",
    cites: ["C12", "thesis §4.2.3"],
    changes: [
      {
        file: ELECTION,
        find: "becomeCandidate(raft, forced);",
        put: "becomeCandidate(raft, true);",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
];
