/** Planted bugs in the store's keys, versions and transactions (catalogue section J). */

import type { Change, PlantedBug } from "./bug.ts";
import { BY_STORE } from "./checks.ts";

const KEYS = "kv/storage/key-space.js";
const STORE = "kv/store/store.js";
const WRITER = "kv/store/writer.js";

/** Commands that change more than one key pause, as otherwise only very long ones do. */
export const SHORT_PARTS: Change = {
  file: WRITER,
  find: "const PART = 1000;",
  put: "const PART = 2;",
};

export const STORE_BUGS: readonly PlantedBug[] = [
  {
    name: "version-not-reset",
    title: "A key that is created again goes on with the versions of the deleted one",
    cites: ["etcd API"],
    changes: [
      {
        file: KEYS,
        find: "version: count + 1, lease };",
        put: `version: count + 1, lease };
        if (count === 0 && before !== NONE && versions.older(before) !== NONE)
            fields.version += versions.count(versions.older(before));`,
      },
    ],
    ...BY_STORE,
    seedsMax: 100,
  },
  {
    name: "revision-without-change",
    title: "A command that changes nothing takes a revision, which the next command uses again",
    cites: ["J1"],
    changes: [
      {
        file: STORE,
        find: `if (changes === 0)
            return;`,
        put: "",
      },
    ],
    ...BY_STORE,
    seedsMax: 100,
  },
  {
    name: "revision-per-key",
    title: "Each key that a command deletes has a revision of its own",
    cites: ["etcd API"],
    changes: [
      {
        file: WRITER,
        find: "this.#keys.delete(version, this.revision);",
        put: `if (this.changes > 0)
            this.revision++;
        this.#keys.delete(version, this.revision);`,
      },
    ],
    ...BY_STORE,
    seedsMax: 100,
  },
  {
    name: "transaction-reads-before",
    title: "A range in a transaction doesn't see the puts before it",
    cites: ["etcd API"],
    changes: [
      {
        file: WRITER,
        find: "readAnyRange(this.#keys, request, revision > 0 ? revision : this.revision, budget)",
        put: "readAnyRange(this.#keys, request, revision > 0 ? revision : this.revision - 1, budget)",
      },
    ],
    ...BY_STORE,
    seedsMax: 100,
  },
  {
    name: "transaction-reads-compacted",
    title: "A transaction reads at a compacted revision, where each node has something else left",
    cites: ["J9"],
    changes: [
      {
        file: "kv/store/commands.js",
        find: "const error = revision !== 0 ? this.whyUnreadable(revision, newest) : undefined;",
        put: 'const error = revision > this.#revision ? "future-revision" : undefined;',
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "missing-key-meets-conditions",
    title: "Each condition holds for a key that doesn't exist, so two clients get one lock",
    cites: ["etcd API"],
    changes: [
      {
        file: "kv/store/plan.js",
        find: 'return compare.target !== "value" && isTrue(compare.result, -Number(compare.operand));',
        put: "return areAll;",
      },
    ],
    ...BY_STORE,
    seedsMax: 100,
  },
  {
    name: "half-command-read",
    title: "Readers see a part of a command that isn't complete",
    cites: ["etcd API"],
    changes: [
      SHORT_PARTS,
      {
        file: "kv/store/store-reads.js",
        find: "return revision > 0 ? revision : this.#state.revision;",
        put: "return revision > 0 ? revision : this.#state.revision + 1;",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "expiry-not-awaited",
    title: "The next command begins while the keys of an ended lease are still being deleted",
    cites: ["log-time-4"],
    changes: [
      SHORT_PARTS,
      {
        file: "kv/store-machine.js",
        find: "(time) === undefined)\n            await this.#finish();",
        put: "(time) === undefined) void this.#finish();",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "past-count-is-current",
    title: "The number of keys at an earlier revision is the current one",
    cites: ["etcd API"],
    changes: [
      {
        file: "kv/storage/key-order.js",
        find: "after === leaf.size && leaf.changedAt <= revision;",
        put: "after === leaf.size;",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "compaction-goes-too-far",
    title: "Compaction also removes what was current at its revision, if the next one replaced it",
    cites: ["J8"],
    changes: [
      {
        file: KEYS,
        find: "if (revision > keptFrom)",
        put: "if (revision > keptFrom + 1)",
      },
      {
        file: KEYS,
        find: "if (older !== NONE && versions.modRevision(older) < keptFrom) {",
        put: "if (older !== NONE && versions.modRevision(older) < revision) {",
      },
      {
        file: KEYS,
        find: "if (revision === keptFrom) {",
        put: "if (revision >= keptFrom) {",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "deletion-removes-new-key",
    title: "When a deletion is compacted, a key that was created again is lost",
    cites: ["J8"],
    changes: [
      {
        file: KEYS,
        find: `if (this.#newest.get(keyNumber) !== version)
            return;`,
        put: "",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "moved-value-not-found",
    title: "A value that was moved to free space is still read from its earlier place",
    cites: ["J2"],
    changes: [
      {
        file: "kv/storage/versions.js",
        find: "this.#setPosition(version, moved);",
        put: "void moved;",
      },
    ],
    ...BY_STORE,
    // If the earlier place has been freed, the read itself throws.
    expect: [...BY_STORE.expect, "Cannot destructure property", "Cannot read properties"],
    seedsMax: 500,
  },
];
