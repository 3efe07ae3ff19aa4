/** Planted bugs in acknowledging and committing entries (paper §5.3, §5.4.2; thesis §10.2.1). */

import type { PlantedBug } from "./bug.ts";
import { STUCK, WRONG } from "./checks.ts";

const COMMIT = "raft/commit.js";
const FOLLOWING = "raft/following.js";
const QUORUM = "raft/quorum.js";

export const COMMIT_BUGS: readonly PlantedBug[] = [
  {
    name: "ack-before-fsync",
    title: "A follower acknowledges entries before they are on disk",
    cites: ["B9", "thesis §3.8"],
    changes: [
      {
        file: FOLLOWING,
        find: "emit(raft, appendResponse(raft, request, true, index, 0), index);",
        put: "raft.outbox.send.push(appendResponse(raft, request, true, index, 0));",
      },
    ],
    expect: WRONG,
    seedsMax: 50,
  },
  {
    name: "ack-overlap-in-flight",
    title: "A repeated append is acknowledged while the first one is still being synced",
    cites: ["B9", "B15"],
    changes: [
      {
        file: "raft/outbox.js",
        find: "promised <= raft.log.durable",
        put: "promised <= raft.written",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "leader-counts-unsynced",
    title: "A leader counts itself before its entries are on disk",
    cites: ["B9", "thesis §10.2.1"],
    changes: [
      {
        file: COMMIT,
        find: "? log.durable :",
        put: "? log.lastIndex :",
      },
    ],
    expect: WRONG,
    seedsMax: 50,
  },
  {
    name: "commit-old-term",
    title: "Entries of earlier terms are committed by counting replicas",
    cites: ["B1", "§5.4.2", "Figure 8"],
    changes: [
      {
        file: COMMIT,
        find: "if (log.termAt(index) !== raft.term) {",
        put: "if (false) {",
      },
    ],
    expect: WRONG,
    seedsMax: 2000,
  },
  {
    name: "commit-quorum-short",
    title: "Entries are committed with one replica less than a majority",
    cites: ["B7"],
    changes: [
      {
        file: QUORUM,
        find: "return descending[majorityOf(voters.length) - 1];",
        put: "return descending[Math.max(0, majorityOf(voters.length) - 2)];",
      },
    ],
    expect: WRONG,
    seedsMax: 50,
  },
  {
    name: "commit-quorum-even",
    title: "Entries are committed with half of an even number of replicas",
    cites: ["B7"],
    changes: [
      {
        file: QUORUM,
        find: "return descending[majorityOf(voters.length) - 1];",
        put: "return descending[(voters.length - 1) >>> 1];",
      },
    ],
    expect: WRONG,
    seedsMax: 200,
  },
  {
    name: "commit-beyond-verified",
    title: "A follower commits entries that it hasn't compared with the leader's",
    cites: ["B4", "§5.3"],
    changes: [
      {
        file: FOLLOWING,
        find: "Math.min(request.commit, covered)",
        put: "Math.min(request.commit, log.lastIndex)",
      },
    ],
    expect: [...WRONG, ...STUCK],
    seedsMax: 500,
  },
];
