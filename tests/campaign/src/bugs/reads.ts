/** Planted bugs in linearizable reads (thesis §6.4; catalogue section F). */

import type { PlantedBug } from "./bug.ts";
import { WRONG } from "./checks.ts";

const CORE = "raft/reads.js";
const REPLICA = "replica/requests/reads.js";

export const READ_BUGS: readonly PlantedBug[] = [
  {
    name: "read-before-first-entry",
    title:
      "A new leader confirms reads at its commit index, which may lag behind the last leader's",
    cites: ["F4"],
    changes: [{ file: CORE, find: "Math.max(commit, role.firstIndex)", put: "commit" }],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "read-without-majority",
    title: "A leader confirms reads without asking the others",
    cites: ["F5"],
    changes: [{ file: CORE, find: "after >= answered", put: "false" }],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "read-confirmed-by-asker",
    title: "A follower's request confirms its read, although it and the leader are not a majority",
    cites: ["F5"],
    changes: [{ file: CORE, find: "voter === from || voter === config.id", put: "true" }],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "read-counts-requests",
    title: "A request counts as its own answer",
    cites: ["F5"],
    changes: [{ file: CORE, find: "?.answered ?? 0", put: "?.asked ?? 0" }],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "read-any-answer",
    title: "Any answer that a majority has given in this term confirms a read",
    cites: ["F1"],
    changes: [{ file: CORE, find: "after: role.seq", put: "after: 0" }],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "read-kept-over-terms",
    title: "Reads that wait when a leader steps down are confirmed when it leads again",
    cites: ["F8"],
    changes: [{ file: CORE, find: 'sometimes("reads: their leader steps down");', put: "return;" }],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "read-before-applied",
    title: "A follower reads before it has applied the log up to the confirmed index",
    cites: ["F9"],
    changes: [{ file: REPLICA, find: "oldest.index > index", put: "false" }],
    expect: WRONG,
    seedsMax: 500,
  },
  {
    name: "read-joins-request",
    title: "A read joins the request that is already in flight",
    cites: ["F2"],
    changes: [
      {
        file: REPLICA,
        find: "this.#waiting.push(read);",
        put: "(this.#request?.reads ?? this.#waiting).push(read);",
      },
    ],
    expect: WRONG,
    seedsMax: 1000,
  },
  {
    name: "read-old-answer",
    title: "The answer to an earlier request confirms a read",
    cites: ["F1", "F2"],
    changes: [{ file: REPLICA, find: "request?.id !== id ||", put: "request === undefined ||" }],
    expect: WRONG,
    seedsMax: 1000,
  },
];
