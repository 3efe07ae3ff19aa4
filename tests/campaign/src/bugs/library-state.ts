/** Planted bugs in the library's machines, keys and maps. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

export const LIBRARY_STATE_BUGS: readonly PlantedBug[] = [
  {
    name: "snapshot-wakes-no-watch",
    title: "An installed snapshot wakes no `watch`",
    cites: ["§7"],
    changes: [
      {
        file: "member/state/member-machine.js",
        find: "restore(chunks, at));\n            this.#changed();",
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
        file: "cluster/machine/application-machine.js",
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
        file: "cluster/machine/command-context.js",
        find: "timersOf(occasion, key).cancel(key)",
        put: "timersOf(occasion, key).all().some((timer) => timer.key === key)",
      },
    ],
    ...inLibrary("machine", ["at.schedule:"]),
  },
  {
    name: "prefix-deletes-locks",
    title: "`kv` shows the keys of locks, and deletes them by their prefix",
    cites: ["docs/guide/keys.md"],
    changes: [
      {
        file: "cluster/keyspace/hidden-keys.js",
        find: "!isSingleKey(keys) && queueOf(kv) !== undefined",
        put: "false",
      },
    ],
    ...inLibrary("overlap", ["kv.", "map.", "lease.signal:", "lock:"]),
  },
  {
    name: "nested-maps-share-items",
    title: "A map shows the items of a map with a longer or shorter name",
    cites: ["docs/guide/keys.md"],
    changes: [
      {
        file: "cluster/recipes/map-layout.js",
        find: 'return this.#isNested || key.includes("/");',
        put: "return false;",
      },
    ],
    ...inLibrary("maps", ["map."]),
  },
  {
    name: "ttl-lease-used-too-long",
    title: "A key gets a lease that has less time left than the key needs",
    cites: ["log-time-4"],
    changes: [
      {
        file: "cluster/keyspace/ttl-leases.js",
        find: "ageMs * SPEED_RATIO + neededMs <= ttlS * 1000",
        put: "ageMs <= ttlS * 1000",
      },
    ],
    ...inLibrary("keys", ["ttlMs:"]),
  },
];
