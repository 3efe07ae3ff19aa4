/** Planted bugs in checkpoints and their packs. */

import type { Change, PlantedBug } from "./bug.ts";
import { BY_STORE, inLibrary } from "./checks.ts";

const CHECKPOINT = "kv/packs/write-checkpoint.js";
const PACKS = "replica/store/packs/pack-store.js";
const SNAPSHOTS = "replica/store/snapshots/snapshot-store.js";

function bug(name: string, rule: string, title: string, ...changes: Change[]): PlantedBug {
  return { name, title, cites: [rule], changes, ...BY_STORE, seedsMax: 1000 };
}

export const PACK_BUGS: readonly PlantedBug[] = [
  bug("pack-not-synced", "packs-1", "A checkpoint lists a pack that wasn't synced", {
    file: PACKS,
    find: "await sync.finish();",
    put: "",
  }),
  bug(
    "pack-name-not-synced",
    "packs-1",
    "A checkpoint gets its name before its packs have theirs",
    {
      file: SNAPSHOTS,
      find: "if (content.table !== undefined)",
      put: "if (false)",
    },
  ),
  bug(
    "received-packs-not-durable",
    "packs-7",
    "A peer's checkpoint gets its name before its packs",
    {
      file: SNAPSHOTS,
      find: "if (table !== undefined)\n                await this.#disk.syncDirectory();",
      put: "",
    },
  ),
  bug("received-packs-left", "packs-7", "The packs of a transfer that was given up stay", {
    file: "replica/store/snapshots/incoming-snapshot.js",
    find: "await this.#checkpoint?.removePacks();",
    put: "",
  }),
  bug("pack-removed-early", "packs-2", "A pack goes before its checkpoint is durably gone", {
    file: PACKS,
    find: "await this.#disk.syncDirectory();",
    put: "",
  }),
  bug("pack-of-older-removed", "packs-2", "Only the newest checkpoint keeps its packs", {
    file: PACKS,
    find: "!usable().some(",
    put: "!usable().slice(-1).some(",
  }),
  bug("compacted-rows-needed", "packs-3", "A checkpoint has compacted rows that aren't freed yet", {
    file: CHECKPOINT,
    find: "layout.drop(older);",
    put: ";",
  }),
  bug("history-cleaned", "packs-3", "Cleaning moves rows of the history to the front", {
    file: "kv/packs/pack-plan.js",
    find: "lastRevision < compactedTo",
    put: "true",
  }),
  bug("conversion-loses-changes", "packs-3", "What is written during a conversion is in no pack", {
    file: CHECKPOINT,
    find: "from: revision + 1, to: Number.POSITIVE_INFINITY",
    put: "from: revision + 1, to: revision",
  }),
  {
    ...bug("start-trusts-packs", "packs-4", "A start chooses a checkpoint with a damaged pack", {
      file: "replica/store/snapshots/open-snapshots.js",
      find: "await examinePack(disk, pack, verified);",
      put: ";",
    }),
    // Few random plans damage a pack that the next start needs.
    recipe: "damage-minority",
  },
  bug("foreign-pack-listed", "packs-4", "A checkpoint lists a pack of another member", {
    file: CHECKPOINT,
    find: "file !== undefined && files.has(file)",
    put: "file !== undefined",
  }),
  bug("flipped-bit-loses-block", "packs-6", "One flipped bit costs all rows of its block", {
    file: "kv/salvage/scan-pack.js",
    find: "this.#corrected(start) ??",
    put: "",
  }),
  bug("patched-pack-kept", "packs-6", "A pack that a start has patched is not written again", {
    file: "replica/housekeeping/snapshot-repair.js",
    find: "for (const pack of packs)",
    put: "for (const pack of [])",
  }),
  {
    name: "recover-hides-lost-rows",
    title: "`recover` goes on without rows that it can't read, and doesn't say so",
    cites: ["recovery-10"],
    changes: [{ file: "kv/salvage/store-content.js", find: "content.lostRows += lost;", put: "" }],
    // If no loss is named at all, the new cluster starts, and its state differs from the old one.
    ...inLibrary("recoveries", ["recover:", "members: states are equal"]),
  },
];
