/** Planted bugs in watches (catalogue section J). */

import type { Change, PlantedBug } from "./bug.ts";
import { BY_STORE } from "./checks.ts";

const WATCH = "kv/watch/watch.js";
const WATCHES = "kv/watch/watches.js";

/** Batches are so small that some end in the middle of a revision. */
const SMALL_BATCHES: Change = {
  file: WATCH,
  find: "const CHANGES_MAX = 4096;",
  put: "const CHANGES_MAX = 2;",
};

export const WATCH_BUGS: readonly PlantedBug[] = [
  {
    name: "compacted-events-dropped",
    title: "Compaction drops the events of its revision, although a watch may start there",
    cites: ["J8", "J10"],
    changes: [
      {
        file: "kv/storage/key-space.js",
        find: "if (revision === keptFrom) {",
        put: "if (false) {",
      },
      {
        file: "kv/snapshot/visit-history.js",
        find: "keys.versions.modRevision(version) >= from ||",
        put: "keys.versions.modRevision(version) > from ||",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "watch-starts-late",
    title: "A watch that starts at the current revision doesn't report its events",
    cites: ["J10"],
    changes: [
      {
        file: WATCH,
        find: "this.#cursor.revision <= store.revision",
        put: "this.#cursor.revision < store.revision",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "watch-starts-too-early",
    title: "A watch that starts at a future revision reports all events from now on",
    cites: ["J4", "J11"],
    changes: [
      {
        file: WATCH,
        find: "startRevision > 0 ? startRevision : store.revision + 1",
        put: "Math.min(startRevision || Infinity, store.revision + 1)",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "watch-skips-compacted",
    title: "A watch that is behind a compaction skips what is gone, without an error",
    cites: ["J6"],
    changes: [
      {
        file: WATCH,
        find: "if (this.#isOvertaken())",
        put: "if (false)",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "watch-misses-snapshot",
    title: "Watches don't notice that a snapshot has replaced the store, and lose its events",
    cites: ["J6"],
    changes: [
      {
        file: "kv/store/store.js",
        find: "this.#watches.replaced(before + 1, contradicted);",
        put: "",
      },
    ],
    ...BY_STORE,
    recipe: "snapshot-under-load",
    seedsMax: 500,
  },
  {
    name: "watch-hears-first-change",
    title: "Only the watches of the first key that a transaction changes are told",
    cites: ["J6"],
    changes: [
      {
        file: WATCHES,
        find: `watch.changed(revision));
            return true;`,
        put: `watch.changed(revision));
            return false;`,
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "watch-promises-too-much",
    title: "A watch says that it has reported all events, although more batches follow",
    cites: ["J3"],
    changes: [
      SMALL_BATCHES,
      { file: WATCH, find: "revision: Math.min(next - 1, revision)", put: "revision" },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "watch-cuts-revision",
    title: "If a batch ends in the middle of a revision, the rest of its events is lost",
    cites: ["J6"],
    changes: [
      SMALL_BATCHES,
      {
        file: WATCH,
        find: "this.#changedAt = isAtEnd ? NOTHING : next;",
        put: "this.#changedAt = isAtEnd ? NOTHING : next + 1;",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "watch-repeats-revision",
    title: "If a batch ends in the middle of a revision, the next one repeats its last event",
    cites: ["J5"],
    changes: [
      SMALL_BATCHES,
      {
        file: "kv/storage/history-cursor.js",
        find: "? this.#done + 1 : 1;",
        put: "? this.#done + 1 : 0;",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "previous-value-compacted",
    title: "A watch reports a previous value that is compacted, but only from nodes that have it",
    cites: ["J9"],
    changes: [
      {
        file: WATCH,
        find: "prevKv === true && modRevision > Math.max(keptFrom, this.#floor);",
        put: "prevKv === true;",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
];
