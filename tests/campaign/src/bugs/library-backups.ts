/** Planted bugs in the backups that members write by themselves. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

const FILES = "member/backups/backup-files.js";
const BACKUPS = "member/backups/backups.js";

export const LIBRARY_BACKUP_BUGS: readonly PlantedBug[] = [
  {
    name: "backup-not-synced",
    title: "A scheduled backup gets its name before it is on disk",
    cites: ["recovery-7"],
    changes: [{ file: FILES, find: "await syncing.finish();", put: "" }],
    ...inLibrary("backups", ["backups: an old one", "backups: a file"]),
  },
  {
    name: "backup-not-read-back",
    title: "A scheduled backup gets its name without being read back",
    cites: ["recovery-7"],
    changes: [
      {
        file: FILES,
        find: "await this.#isAsListed({ ...backup, name: unfinished }, verified)",
        put: "true",
      },
    ],
    ...inLibrary("backups", ["backups: a file"]),
  },
  {
    name: "backup-name-not-synced",
    title: "An old backup is removed before the name of the new one is on disk",
    cites: ["recovery-7"],
    changes: [{ file: FILES, find: "await disk.syncDirectory();", put: "" }],
    ...inLibrary("backups", ["backups: an old one"]),
  },
  {
    name: "backups-pruned-by-name",
    title: "Each file whose name begins like that of an old backup is removed with it",
    cites: ["recovery-7"],
    changes: [
      {
        file: FILES,
        find: "await this.#disk.remove(one.name);",
        put: "for (const name of await this.#disk.list()) if (name.startsWith(one.name.slice(0, -13))) await this.#disk.remove(name);",
      },
    ],
    ...inLibrary("backups", ["backups: a member removes"]),
  },
  {
    name: "backups-fill-volume",
    title: "Backups beyond `keep` stay on a full volume, where no new one can succeed",
    cites: ["recovery-7"],
    changes: [{ file: BACKUPS, find: "!isFull(error) || !this.#isRunning", put: "true" }],
    ...inLibrary("backups", ["backups: a full volume"]),
  },
  {
    name: "backups-cleared-unverified",
    title: "On a full volume, old backups are removed although the newest one is damaged",
    cites: ["recovery-7"],
    changes: [{ file: FILES, find: "if (await this.#isDurable(one))", put: "if (true)" }],
    ...inLibrary("backups", ["backups: the newest good"]),
  },
  {
    name: "backup-for-each-entry",
    title: "Any new entry counts as a change that needs a backup",
    cites: ["recovery-7"],
    changes: [
      { file: BACKUPS, find: "isSameContent(last.content, content)", put: "last.index === index" },
    ],
    ...inLibrary("backups", ["backups: none equals"]),
  },
  {
    name: "backup-misses-machine",
    title: "A backup counts as current although the application's state has changed",
    cites: ["recovery-7"],
    changes: [{ file: "member/backups/content.js", find: "[app, ledgerMark", put: "[ledgerMark" }],
    // A new file also replaces the one before it, which seems to have the same data.
    ...inLibrary("backups", ["backups: the age", "backups: an old one goes"]),
  },
  {
    name: "backup-not-compared",
    title: "A member backs up its state before a comparison has covered it",
    cites: ["recovery-8"],
    changes: [{ file: BACKUPS, find: "await this.#state.afterSnapshot(index, isSame);", put: "" }],
    ...inLibrary("strays", ["backups: have the state"]),
  },
];
