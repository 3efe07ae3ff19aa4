/** Planted bugs in restores, for `npm run sim -- --deployments --recipe restore`. */

import type { Change, PlantedBug } from "./bug.ts";

const RESTORER = "member/backups/restorer.js";
const CHOICE = "member/backups/backup-choice.js";
const JOINING = "replica/identity/joining.js";
const HANDSHAKES = "replica/identity/handshakes.js";
const FINISH = "replica/store/finish-restore.js";
const NEWEST = "restore: has the newest";
const ASKS = "restore: asks";
const ONE = "restore: one cluster";
const YIELDS = "old cluster: a restored member gives way";
const SERVES = "old cluster: without its majority";
const STUCK = "deployments: all members vote";

function bug(
  [name, rule, title]: readonly [name: string, rule: string, title: string],
  expect: readonly string[],
  ...changes: Change[]
): PlantedBug {
  const hunt = { engine: "deployments-engine.js", recipe: "restore", seedsMax: 200 };
  return { name, title, cites: [rule, "fault:all-disks-lost"], changes, expect, ...hunt };
}

function oldClusterBug(name: string, title: string, check: string, change: Change): PlantedBug {
  const cites = ["restore-11", "fault:restored-beside-living"];
  return { ...bug([name, "restore-11", title], [check], change), cites, recipe: "old-cluster" };
}

function meetingBug(
  names: Parameters<typeof bug>[0],
  [recipe, check]: readonly [recipe: "rivals" | "moved", check: string],
  [file, find, put]: readonly [file: string, find: string, put: string],
): PlantedBug {
  return { ...bug(names, [check], { file: `member/origin/${file}.js`, find, put }), recipe };
}

export const RESTORE_BUGS: readonly PlantedBug[] = [
  meetingBug(
    ["writes-give-way", "restore-3", "A restored member with writes yields to an idle one"],
    ["rivals", "rivals: one stays"],
    ["rival-rule", "Number(hasWrites(other)) - Number(hasWrites(one))", "0"],
  ),
  meetingBug(
    ["rival-is-forgotten", "restore-12", "A member that has given way serves after a restart"],
    ["rivals", "rivals: one that has given way"],
    ["meetings", "throw errorOf(defeat);", "return;"],
  ),
  meetingBug(
    ["joiners-serve-on", "restore-12", "Only the member that meets the old cluster stops"],
    ["moved", "joined: all stop"],
    ["restored-member", "!isDefeat(defeat)", "true"],
  ),
  meetingBug(
    ["old-cluster-is-forgotten", "restore-12", "A restart forgets where the old cluster is"],
    ["moved", YIELDS],
    ["meetings", "defeat?.addresses ?? []", "[]"],
  ),
  oldClusterBug("restored-opens-unasked", "A restored member opens before it has asked", YIELDS, {
    file: "replica/replica.js",
    find: "await asking;",
    put: ";",
  }),
  oldClusterBug("restored-asks-once", "A restored member asks only at its start", YIELDS, {
    file: "member/origin/origin-watch.js",
    find: "onServe();",
    put: "return;",
  }),
  oldClusterBug("joiner-never-asks", "A member that began empty ignores the old cluster", YIELDS, {
    file: HANDSHAKES,
    find: "this.#restored.follow();",
    put: "",
  }),
  oldClusterBug("former-leader-stops-restore", "A leader without a quorum is believed", SERVES, {
    file: "member/origin/origin-rule.js",
    find: 'isMajority ? "both" : "leader"',
    put: '"both"',
  }),
  bug(
    ["origin-is-forgotten", "restore-1", "Backups don't say what they continue"],
    [STUCK, NEWEST, ASKS],
    {
      file: "member/backups/backups.js",
      find: "const from = replica.origin;",
      put: "let from;",
    },
  ),
  bug(["restored-stays-alone", "restore-2", "A restored member adds no others"], [STUCK], {
    file: "replica/identity/restored-founder.js",
    find: "this.#addOthers();",
    put: ";",
  }),
  bug(["restored-twice-runs", "restore-3", "Each restored member runs"], ["restore: on each"], {
    file: HANDSHAKES,
    find: "if (this.#restored.isRival(hello))",
    put: "if (false)",
  }),
  bug(["latest-cluster-wins", "restore-4", "The later of two clusters is taken"], [ASKS, NEWEST], {
    file: CHOICE,
    find: "withData.length > 0 ? withData :",
    put: "withData.length > 0 ? withData.slice(0, 1) :",
  }),
  bug(["copy-beats-original", "restore-4", "A copy counts although its source lived on"], [ASKS], {
    file: CHOICE,
    find: " && earlier.time <= origin.time",
    put: "",
  }),
  bug(["damaged-backup-is-taken", "restore-4", "Only headers are verified"], [STUCK, "library: "], {
    file: "member/backups/backup-folder.js",
    find: "await verifyImage(file, undefined, CHUNK_BYTES)",
    put: "await readImageHeader(file, undefined)",
  }),
  bug(
    ["restores-without-all", "restore-5", "The founders that answer restore a backup"],
    [ONE, NEWEST],
    {
      file: "replica/identity/founding-meeting.js",
      find: "met.length === others.length",
      put: "true",
    },
    { file: RESTORER, find: "if (at === -1)", put: "if (true)" },
  ),
  bug(
    ["veto-stays-local", "restore-5", "Founders without backups found an empty cluster"],
    [NEWEST, ASKS],
    {
      file: JOINING,
      find: "isWilling(phase, veto !== undefined)",
      put: "isWilling(phase, false)",
    },
  ),
  bug(["unread-folder-is-empty", "restore-5", "A missing folder counts as empty"], [NEWEST], {
    file: "member/backups/backup-folder.js",
    find: "(await this.#disk.list())",
    put: "(await this.#disk.list().catch(() => []))",
  }),
  bug(["first-founder-restores", "restore-6", "The founders' backups aren't compared"], [NEWEST], {
    file: CHOICE,
    find: "(one.newest?.index ?? 0) > (known.newest?.index ?? 0)",
    put: "known.newest === undefined",
  }),
  {
    ...bug(
      ["two-founders-restore", "restore-6", "A founder restores although another has begun to"],
      // One of the two can stop with `RestoredTwiceError` before the check has seen both clusters.
      [ONE, "library: unexpected error"],
      { file: RESTORER, find: "if (busy !== undefined)", put: "if (false)" },
      {
        file: RESTORER,
        find: "return isSame && entrance.mayRestore(finder.find());",
        put: "return true;",
      },
    ),
    seedsMax: 1000,
  },
  bug(["living-cluster-is-copied", "restore-7", "No member of the backup is asked"], [ASKS], {
    file: "member/backups/backup-owner.js",
    find: "if (living !== undefined)",
    put: "if (false)",
  }),
  bug(
    ["restore-is-not-finished", "restore-8", "A start drops a copy that has counted"],
    [STUCK, "library: "],
    {
      file: FINISH,
      find: "if (origin === undefined)",
      put: "if (true)",
    },
  ),
  bug(
    ["restore-skips-nothing", "restore-8", "Revisions go on from the backup"],
    ["restore: revisions"],
    {
      file: FINISH,
      find: "origin.date * 1000",
      put: "0",
    },
  ),
  bug(
    ["empty-start-is-silent", "restore-9", "Without `restore`, backups veto nothing"],
    ["restore: no empty"],
    {
      file: RESTORER,
      find: "holdings.length + unusable.length > 0;",
      put: "this.#mayRestore && holdings.length + unusable.length > 0;",
    },
  ),
  bug(
    ["earlier-backups-are-pruned", "recovery-7", "Backups of any cluster count for `keep`"],
    ["restore: earlier"],
    {
      file: "member/backups/backup-files.js",
      find: "await this.#removeOld(this.#keep);",
      put: "for (const name of [...this.#names].slice(0, -this.#keep)) await this.#disk.remove(name);",
    },
  ),
];
