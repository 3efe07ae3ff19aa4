/** Planted bugs in snapshots of the store (catalogue section J). */

import type { PlantedBug } from "./bug.ts";
import { BY_STORE } from "./checks.ts";

const READ = "kv/snapshot/read-snapshot.js";
const STORE = "kv/store/store.js";
const WRITE = "kv/snapshot/write-snapshot.js";

export const STORE_SNAPSHOT_BUGS: readonly PlantedBug[] = [
  {
    name: "history-not-in-snapshot",
    title: "A snapshot has only the current keys, so a restored node can't read earlier revisions",
    cites: ["J9"],
    changes: [
      {
        file: WRITE,
        find: "const { versions, compactedTo } = keys;",
        put: "const [{ versions }, compactedTo] = [keys, content.revision];",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "deletions-not-in-snapshot",
    title: "A snapshot leaves out deletions, so deleted keys come back",
    cites: ["J8"],
    changes: [
      {
        file: WRITE,
        find: "(isChange ? changes : state).push(version);",
        put: `if (versions.count(version) === 0)
                return true;
            (isChange ? changes : state).push(version);`,
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "snapshot-has-later-changes",
    title: "A snapshot has the changes that were made while it was written",
    cites: ["J14"],
    changes: [
      {
        file: WRITE,
        find: "to: revision }",
        put: "to: Number.POSITIVE_INFINITY }",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "compacted-during-snapshot",
    title: "Compaction frees versions that a snapshot still has to write",
    cites: ["J14"],
    changes: [
      {
        file: "kv/storage/key-space.js",
        find: `if (this.#holds > 0)
            return true;`,
        put: "",
      },
    ],
    ...BY_STORE,
    recipe: "snapshot-under-load",
    seedsMax: 1000,
  },
  {
    name: "compaction-not-restored",
    title: "A restored node doesn't know which revisions are compacted",
    cites: ["J9"],
    changes: [{ file: READ, find: "keys.compactedTo = last.compactedRevision;", put: "" }],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "revision-used-again",
    title: "A restored node goes on with the revision that it had before",
    cites: ["J1", "J7"],
    changes: [
      { file: STORE, find: "this.#complete.revision = restored.revision;", put: "" },
      {
        file: STORE,
        find: "this.#watches.replaced(before + 1, contradicted);",
        put: `this.#complete.revision = restored.revision;
        this.#watches.replaced(before + 1, contradicted);`,
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "lease-keys-not-restored",
    title: "In a restored node, leases end without deleting their keys",
    cites: ["J13"],
    changes: [
      {
        file: READ,
        find: "leases.attach(kv.lease, keys.restore(kv, isChange, address));",
        put: "keys.restore(kv, isChange, address);",
      },
    ],
    ...BY_STORE,
    recipe: "snapshot-storm",
    seedsMax: 200,
  },
  {
    name: "lease-deadline-not-restored",
    title: "A restored node doesn't end the leases of the snapshot when their time is over",
    cites: ["J13"],
    changes: [
      {
        file: "kv/store/leases.js",
        find: "this.deadlineMs = Math.min(this.deadlineMs, term.deadlineMs);",
        put: "",
      },
    ],
    ...BY_STORE,
    recipe: "snapshot-storm",
    seedsMax: 500,
  },
  {
    name: "alarms-not-in-snapshot",
    title: "A restored node forgets an alarm, and takes commands that the others refuse",
    cites: ["J1"],
    changes: [
      {
        file: WRITE,
        find: "yield encodeFrame({ ...empty, auth, alarms, gaps: keys.gaps });",
        put: "yield encodeFrame({ ...empty, auth, gaps: keys.gaps });",
      },
    ],
    ...BY_STORE,
    recipe: "snapshot-storm",
    seedsMax: 500,
  },
];
