/** Planted bugs in the handling of a log that doesn't fit into memory (space-7). */

import type { PlantedBug } from "./bug.ts";
import { STORE, STUCK, WRONG } from "./checks.ts";

const LOG = "raft/log.js";
const LOADER = "replica/housekeeping/entry-loader.js";
const TESTS = "packages/replica/test/long-log.test.ts";

export const LONG_LOG_BUGS: readonly PlantedBug[] = [
  {
    name: "log-never-unloaded",
    title: "All entries after the snapshot stay in memory, whatever its limit",
    cites: ["space-7", "G2"],
    changes: [{ file: "replica/housekeeping/log-window.js", find: "log.unload(index);", put: ";" }],
    expect: STUCK,
    seedsMax: 100,
  },
  {
    name: "truncated-entry-loaded",
    title: "An entry that was truncated is read from its segment in place of the new one",
    cites: ["space-7", "§5.3"],
    changes: [
      {
        file: "replica/store/wal/read-entries.js",
        find: " && term === source.termAt(index)",
        put: "",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 1000,
  },
  {
    name: "outline-not-truncated",
    title: "The terms of unloaded entries outlast their truncation",
    cites: ["space-7", "§5.3"],
    changes: [{ file: LOG, find: "this.outline?.truncateFrom(from);", put: "" }],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 4000,
    coveredBy: {
      file: "packages/raft/test/log-outline.test.ts",
      name: "space-7 §5.3 entries that replace unloaded ones keep their terms when unloaded",
    },
  },
  {
    name: "unloaded-members-forgotten",
    title: "A start forgets the configurations among the entries that it leaves on disk",
    cites: ["space-7", "thesis §4.1"],
    changes: [{ file: LOG, find: "if (members && index > start.index)", put: "if (false)" }],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 1000,
  },
  {
    name: "late-follower-not-served",
    title: "A leader doesn't read the unloaded entries that a follower needs",
    cites: ["space-7"],
    changes: [{ file: LOADER, find: "wanted.push(next);", put: ";" }],
    expect: STUCK,
    seedsMax: 100,
  },
  {
    name: "backlog-in-memory",
    title: "A state machine that lags is given all committed entries at once",
    cites: ["space-7", "G8"],
    changes: [{ file: "raft/outbox.js", find: "mayApply ? take", put: "true ? take" }],
    expect: STUCK,
    seedsMax: 100,
    coveredBy: {
      file: TESTS,
      name: "space-7 a follower whose machine hangs keeps its backlog on the disk",
    },
  },
];
