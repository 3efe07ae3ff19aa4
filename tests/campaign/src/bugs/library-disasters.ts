/** Planted bugs in backups, restores and recoveries, and in the quota. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

export const LIBRARY_DISASTER_BUGS: readonly PlantedBug[] = [
  {
    name: "backup-without-read",
    title: "A backup has only what its member has applied so far",
    cites: ["recovery-4"],
    changes: [
      { file: "replica/replica.js", find: "await this.read(() => { }, options);", put: "" },
    ],
    ...inLibrary("restores", ["backup:"]),
  },
  {
    name: "restore-ends-leases",
    title: "The log time of a restored cluster jumps, so the keys of its leases are gone",
    cites: ["fault:restore"],
    changes: [
      {
        file: "replica/store/skip-entry.js",
        find: "index: index + 1, term, time,",
        put: "index: index + 1, term, time: time + 3_600_000,",
      },
    ],
    ...inLibrary("restores", ["restore:"]),
  },
  {
    name: "recover-takes-shortest-log",
    title: "`recover` takes the shortest log of the newest term",
    cites: ["recovery-3", "fault:recover"],
    changes: [
      { file: "replica/store/remains.js", find: "b.index - a.index", put: "a.index - b.index" },
    ],
    ...inLibrary("recoveries", ["recover:"]),
  },
  {
    name: "revisions-from-backup",
    title: "Revisions continue from those of the backup",
    cites: ["recovery-5"],
    changes: [
      {
        file: "member/state/store-part.js",
        find: "store.skip(raise, at, unconfirmed);",
        put: "",
      },
    ],
    ...inLibrary("restores", ["revisions:", "tokens:"]),
  },
  {
    name: "tokens-from-backup",
    title: "The store ignores the entry that raises its revision, so fencing tokens repeat",
    cites: ["recovery-5"],
    changes: [
      {
        file: "kv/store-machine.js",
        find: "this.store.skipTo(raise(this.store.revision), unconfirmed);",
        put: "",
      },
    ],
    ...inLibrary("tokens", ["tokens:"]),
  },
  {
    name: "second-restore-repeats",
    title: "Each restore of a backup raises its counters to the same numbers",
    cites: ["recovery-5"],
    changes: [
      {
        file: "replica/machine/skip.js",
        find: "counter < floor ? floor : counter + FALLBACK_STEP",
        put: "counter + FALLBACK_STEP",
      },
    ],
    ...inLibrary("restores", ["revisions:", "tokens:", "at.index:"]),
  },
  {
    name: "index-from-backup",
    title: "`at.index` continues from that of the backup",
    cites: ["recovery-5"],
    changes: [
      {
        file: "library/machine/command-context.js",
        find: "index + occasion.indexOffset",
        put: "index",
      },
    ],
    ...inLibrary("restores", ["at.index:"]),
  },
  {
    name: "watch-passes-lost-revisions",
    title: "A watch that resumes at a lost revision goes on with the new ones",
    cites: ["recovery-5"],
    changes: [{ file: "kv/watch/watch.js", find: "if (isLost)", put: "if (false)" }],
    ...inLibrary("restores", ["kv.watch: a lost revision"]),
  },
  {
    name: "old-member-welcome",
    title: "A member of the old cluster may connect to the restored one",
    cites: ["recovery-1"],
    changes: [
      {
        file: "replica/identity/handshakes.js",
        find: "if (founding.clusterId !== hello.founding.clusterId) {",
        put: "if (false) {",
      },
      {
        file: "replica/identity/handshakes.js",
        find: "if (founding.clusterId !== hello.founding.clusterId)\n",
        put: "if (false)\n",
      },
      {
        file: "replica/identity/known-peers.js",
        find: "record !== undefined && record.storeId !== storeId",
        put: "false",
      },
    ],
    ...inLibrary("restores", ["members: an old one"]),
  },
  {
    name: "quota-refuses-locks",
    title: "A full store refuses the keys of locks",
    cites: ["docs/reference/limits.md"],
    changes: [
      {
        file: "member/state/growth.js",
        find: "<= LOCK_PART_BYTES_MAX && isOfRecipe({ key, lease })",
        put: "< 0",
      },
    ],
    ...inLibrary("quota", ["call:"]),
  },
];
