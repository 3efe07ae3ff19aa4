/** Planted bugs in the library's machines, keys and maps. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

export const LIBRARY_STATE_BUGS: readonly PlantedBug[] = [
  {
    name: "member-acks-before-fsync",
    title: "A whole member acknowledges entries before they are on disk",
    cites: ["B9"],
    changes: [{ file: "raft/outbox.js", find: "promised <= raft.log.durable", put: "true" }],
    ...inLibrary("machine", ["library: unexpected error"]),
  },
  {
    name: "snapshot-wakes-no-watch",
    title: "An installed snapshot wakes no `watch`",
    cites: ["§7"],
    changes: [
      {
        file: "member/state/member-machine.js",
        find: "restore(chunks, at));\n            this.#changed(true);",
        put: "restore(chunks, at));",
      },
    ],
    ...inLibrary("lagging", ["watch: each later"]),
  },
  {
    name: "half-a-revision",
    title: "A watch of the store yields half of a large revision",
    cites: ["J3"],
    changes: [
      {
        file: "member/store/watch-reader.js",
        find: "!this.isInRevision && !batch.isPartial",
        put: "true",
      },
    ],
    ...inLibrary("large", ["map.", "kv.watch:"]),
  },
  {
    name: "timers-not-in-snapshot",
    title: "A snapshot lacks the timers of the machine",
    cites: ["§7"],
    changes: [
      {
        file: "library/machine/ledger.js",
        find: "agreed, timers.all(),",
        put: "agreed, [],",
      },
    ],
    ...inLibrary("lagging", ["members:", "at.schedule:"]),
  },
  {
    name: "replaced-timer-fires",
    title: "A timer fires although it was canceled",
    cites: ["application-13"],
    changes: [
      {
        file: "library/machine/command-context.js",
        find: "return changeTimer(occasion, key, undefined);",
        put: "return occasion.timers.has(key);",
      },
    ],
    ...inLibrary("machine", ["at.schedule:"]),
  },
  {
    name: "upgrade-keeps-old-timers",
    title: "What `upgrade` does to the timers is lost",
    cites: ["application-9"],
    changes: [
      {
        file: "library/machine/application-machine.js",
        find: "this.timers = upgraded.timers;",
        put: "",
      },
    ],
    ...inLibrary("upgrades", ["members: no false alarm"]),
  },
  {
    name: "date-written-once",
    title: "Only the first leader writes its date, so timers fall behind by each outage",
    cites: ["application-18"],
    changes: [
      {
        file: "member/state/calendar.js",
        find: "if (isRight ||",
        put: "if (isRight || this.#offsetMs !== undefined ||",
      },
    ],
    ...inLibrary("machine", ["at.date:"]),
  },
  {
    name: "replay-reports-failures",
    title: "A restart reports the commands again that have failed before it",
    cites: ["application-1"],
    changes: [
      {
        file: "member/state/replay-filter.js",
        find: "this.index <= this.upTo",
        put: "false",
      },
    ],
    ...inLibrary("replays", ["members: a replay reports"]),
  },
  {
    name: "map-opens-before-election",
    title: "A map opens from the local copy while a leader is being elected",
    cites: ["docs/guide/keys.md"],
    changes: [
      {
        file: "member/store/ranges/local-fallback.js",
        find: "looks * LOOK_MS >= patienceMs && ",
        put: "",
      },
    ],
    ...inLibrary("replays", ["map: opens current"]),
  },
  {
    name: "map-needs-majority",
    title: "A map doesn't open on a member that is cut off",
    cites: ["docs/guide/keys.md"],
    changes: [
      {
        file: "member/store/store-reads.js",
        find: "request.orLocal === true",
        put: "false",
      },
    ],
    ...inLibrary("maps", ["map: opens without"]),
  },
  {
    name: "prefix-deletes-locks",
    title: "`kv` shows the keys of locks, and deletes them by their prefix",
    cites: ["docs/guide/keys.md"],
    changes: [
      {
        file: "library/keyspace/hidden-keys.js",
        find: "isSingleKey(keys) ?",
        put: "true ?",
      },
      { file: "kv/spared-keys.js", find: "isByFullName ?", put: "true ?" },
    ],
    ...inLibrary("overlap", ["kv.", "map.", "lease.signal:", "lock:"]),
  },
  {
    name: "nested-maps-share-items",
    title: "A map shows the items of a map with a longer or shorter name",
    cites: ["docs/guide/keys.md"],
    changes: [
      {
        file: "library/maps/map-layout.js",
        find: 'return this.#isNested || key.includes("/");',
        put: "return false;",
      },
    ],
    ...inLibrary("maps", ["map.", "kv.write: sees the newest"]),
  },
  {
    name: "ttl-lease-used-too-long",
    title: "A mark gets a lease that has less time left than the mark needs",
    cites: ["log-time-4"],
    changes: [
      {
        file: "library/keyspace/ttl-leases.js",
        find: "ageMs * SPEED_RATIO + neededMs <= ttlS * 1000",
        put: "ageMs <= ttlS * 1000",
      },
    ],
    ...inLibrary("jobs", ["once: a job that is done"]),
    coveredBy: {
      file: "packages/library/test/terms-and-jobs.test.ts",
      name: "a mark that shares the lease of an earlier one is remembered for its whole time",
    },
  },
];
