/** Planted bugs in snapshots, compaction and applying entries (paper §7). */

import type { PlantedBug } from "./bug.ts";
import { inLibrary, STORE, STUCK, WRONG } from "./checks.ts";

const CORE = "raft/snapshot.js";
const LOCAL = "replica/machine/local-snapshots.js";
const PUMP = "replica/machine/apply-pump.js";
const RECEIVED = "replica/store/snapshots/received-snapshots.js";
const QUEUE = "replica/store/disk-queue.js";
const START = "replica/store/open-store.js";
const HOUSEKEEPER = "replica/housekeeping/housekeeper.js";
const RETENTION = "replica/housekeeping/log-retention.js";
const SNAPSHOTS = "replica/store/snapshots/snapshot-store.js";

export const SNAPSHOT_BUGS: readonly PlantedBug[] = [
  {
    name: "snapshot-index-low",
    title: "A snapshot has an index that is one too low",
    cites: ["I1", "I3"],
    changes: [
      {
        file: LOCAL,
        find: "return { index, term, time, members",
        put: "return { index: index - 1, term, time, members",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 100,
  },
  {
    name: "snapshot-index-high",
    title: "A snapshot has an index that is one too high",
    cites: ["I1"],
    changes: [
      {
        file: LOCAL,
        find: "return { index, term, time, members",
        put: "return { index: index + 1, term, time, members",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 100,
  },
  {
    name: "snapshot-not-at-rest",
    title: "Commands are applied while the snapshot is being read",
    cites: ["I1", "E8"],
    changes: [
      {
        file: LOCAL,
        find: "return this.#take(at, waiters);",
        put: `void this.#take(at, waiters);
        return undefined;`,
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "frozen-snapshot-changes",
    title: "A state machine calls resume() although its snapshot sees later commands",
    cites: ["I1", "E8"],
    changes: [
      {
        file: "sim/key-value/machine.js",
        find: "const values = [...this.#values];",
        put: "const values = this.#values;",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "kept-command-repeated",
    title: "A state machine that keeps its state gets all commands after the snapshot again",
    cites: ["I3"],
    changes: [{ file: PUMP, find: "|| !isNew", put: "" }],
    expect: [...WRONG, ...STORE, ...STUCK, "machine: applied twice"],
    seedsMax: 200,
  },
  {
    name: "lost-command-counts-as-idle",
    title: "A machine that has lost its last commands keeps its state, as no more have come since",
    cites: ["machine-8"],
    changes: [
      {
        file: "replica/machine/start-machine.js",
        find: "kept.index >= idle.lastCommand",
        put: "true",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 1000,
  },
  {
    name: "kept-state-ahead-of-log",
    title: "A state machine that keeps its state is given entries that the local disk may lose",
    cites: ["thesis §3.8"],
    changes: [{ file: "raft/outbox.js", find: "Math.min(commit, log.durable)", put: "commit" }],
    expect: STORE,
    seedsMax: 1000,
  },
  {
    name: "snapshot-overtakes-apply",
    title: "A received snapshot is restored before older entries are applied",
    cites: ["E8"],
    changes: [{ file: PUMP, find: "this.#queue.push(meta);", put: "this.#queue.unshift(meta);" }],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 4000,
    coveredBy: {
      file: "packages/replica/test/apply-pump.test.ts",
      name: "E8 ApplyPump: a snapshot is restored after earlier entries and before later ones",
    },
  },
  {
    name: "restore-skipped",
    title: "A received snapshot changes the applied index but not the state",
    cites: ["I6", "I9"],
    changes: [
      {
        file: PUMP,
        find: "await restoreMachine(machine, await sessions.restore(await open(meta), meta.index), meta);",
        put: "await sessions.restore(await open(meta), meta.index);",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 100,
  },
  {
    name: "snapshot-not-synced",
    title: "A local snapshot gets its final name before its bytes are on disk",
    cites: ["H3", "fault:name-lost"],
    changes: [{ file: "replica/store/snapshots/image.js", find: "await sync.finish();", put: "" }],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "received-snapshot-not-synced",
    title: "A received snapshot gets its final name before its bytes are on disk",
    cites: ["H3", "fault:snapshot-log-gap"],
    changes: [{ file: SNAPSHOTS, find: "await incoming.sync();", put: "" }],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 1000,
  },
  {
    name: "snapshot-name-not-synced",
    title: "The log is compacted before the directory entry of the snapshot is on disk",
    cites: ["H2", "fault:name-lost"],
    changes: [
      {
        file: SNAPSHOTS,
        find: `await this.#disk.rename(from, name);
            await this.#disk.syncDirectory();`,
        put: "await this.#disk.rename(from, name);",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "compaction-before-snapshot",
    title: "The log is compacted when a snapshot starts, not when it is durable",
    cites: ["E15", "§7"],
    changes: [
      {
        file: LOCAL,
        find: "await this.#store.save(meta,",
        put: `const { index } = meta;
            this.#core.step({ kind: "snapshot-taken", index, neededAfter: index });
            await this.#store.save(meta,`,
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 500,
  },
  {
    name: "install-not-awaited",
    title: "The log restarts after a received snapshot that isn't installed yet",
    cites: ["fault:snapshot-log-gap", "E6"],
    changes: [
      {
        file: QUEUE,
        find: `if (write.snapshot !== undefined && !(await this.#install(write.snapshot)))
                break;`,
        put: `if (write.snapshot !== undefined)
                void this.#install(write.snapshot);`,
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "entries-after-snapshot-lost",
    title: "A restart with a snapshot loses the log after it",
    cites: ["B5", "E15"],
    changes: [
      {
        file: START,
        find: "if (snapshot === undefined || holds(recovered, snapshot)) {",
        put: "if (snapshot === undefined) {",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 100,
  },
  {
    name: "log-kept-beside-snapshot",
    title: "A restart finds the old log next to the installed snapshot",
    cites: ["E6"],
    changes: [
      {
        file: "replica/store/wal/replay.js",
        find: "let kept = record.reset === undefined ? entries : [];",
        put: "let kept = entries;",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
    coveredBy: {
      file: "packages/replica/test/wal.test.ts",
      name: "installing a snapshot empties the log and deletes all older segments",
    },
  },
  {
    name: "matching-log-dropped",
    title: "A snapshot replaces a log that already contains it and more",
    cites: ["§7", "E6"],
    changes: [{ file: CORE, find: "if (raft.log.matches(index, term)) {", put: "if (false) {" }],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 3000,
  },
  {
    name: "old-snapshot-installed",
    title: "A snapshot from before the commit index replaces the log",
    cites: ["E8", "B19"],
    changes: [
      {
        file: CORE,
        find: "if (request.lastIndex <= raft.commit) {",
        put: "if (request.lastIndex <= raft.log.startIndex) {",
      },
      { file: CORE, find: "if (raft.log.matches(index, term)) {", put: "if (false) {" },
      { file: CORE, find: "else if (index > raft.commit) {", put: "else {" },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 3000,
  },
  {
    name: "snapshot-offset-unchecked",
    title: "A snapshot chunk is accepted at any offset",
    cites: ["E17", "Fig. 13"],
    changes: [
      { file: CORE, find: "if (request.offset === incoming.offset) {", put: "if (true) {" },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "snapshot-checksum-ignored",
    title: "The checksum of a snapshot isn't verified",
    cites: ["E16", "fault:bit-rot"],
    changes: [
      {
        file: "replica/store/snapshots/image.js",
        find: "if (crc !== header.payloadCrc) {",
        put: "if (false) {",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 8000,
  },
  {
    name: "given-up-snapshot-left",
    title: "The file of a partly received snapshot isn't deleted when a newer one arrives",
    cites: ["E12", "fault:disk-full"],
    changes: [
      {
        file: RECEIVED,
        find: "async #begin(meta) {",
        put: "async #begin(meta) { await this.#incoming?.close(); this.#incoming = undefined;",
      },
    ],
    expect: [...STUCK],
    seedsMax: 1000,
  },
  {
    name: "tail-bytes-unbounded",
    title: "The log kept before a snapshot is limited by entries but not by bytes",
    cites: ["G2", "§7"],
    changes: [
      {
        file: "raft/log.js",
        find: `if (bytes > bytesMax)
                break;
            start--;`,
        put: "start--;",
      },
    ],
    expect: STUCK,
    seedsMax: 200,
  },
  {
    name: "older-snapshot-without-log",
    title: "Two snapshots are kept, but only the log after the newer one",
    cites: ["E16", "space-5", "fault:bit-rot"],
    changes: [{ file: RETENTION, find: "wal.append(goesTooFar ?", put: "wal.append(false ?" }],
    expect: ["durable: the older snapshot is useless"],
    seedsMax: 200,
  },
  {
    name: "large-state-saved-often",
    title: "A large state is saved after each interval, like a small one",
    cites: ["machine-9"],
    changes: [
      {
        file: "replica/machine/snapshot-schedule.js",
        find: "&& !this.#isStateLarger()",
        put: "",
      },
    ],
    ...inLibrary("ballast", ["members: none stops"]),
  },
  {
    name: "disk-log-never-compacted",
    title: "The disk keeps all entries, because the core drops more of them than the disk may",
    cites: ["space-5", "G2"],
    changes: [{ file: RETENTION, find: "if (hasAllWrites && ", put: "if (false && " }],
    expect: STUCK,
    seedsMax: 200,
  },
  {
    name: "older-log-in-memory",
    title: "Memory keeps the log after the older snapshot, although no peer lacks it",
    cites: ["space-6", "G2"],
    changes: [
      {
        file: RETENTION,
        find: "index, neededAfter });",
        put: "index, neededAfter: this.#store.snapshots.logNeededAfter });",
      },
    ],
    expect: STUCK,
    seedsMax: 200,
  },
  {
    name: "held-log-left",
    title: "Entries that were kept for a peer stay until the next snapshot",
    cites: ["E4", "G2"],
    changes: [
      {
        file: "raft/step.js",
        find: `export function collectEffects(raft, mayApply) {
    compactLog(raft);`,
        put: "export function collectEffects(raft, mayApply) {",
      },
    ],
    expect: STUCK,
    seedsMax: 1000,
  },
  {
    name: "sent-snapshot-removed",
    title: "A snapshot is deleted while a peer is still receiving it",
    cites: ["E4"],
    changes: [{ file: SNAPSHOTS, find: "this.isSending(index) || ", put: "" }],
    expect: STUCK,
    // Only one in 300 random plans follows this recipe.
    recipe: "snapshot-under-load",
    seedsMax: 100,
  },
  {
    name: "snapshot-flow-never-ends",
    title: "A peer that has received its snapshot never gets entries again",
    cites: ["E2", "E4"],
    changes: [
      { file: CORE, find: 'if (peer.flow === "snapshot")', put: "if (false)" },
      {
        file: "raft/leading.js",
        find: 'if (peer.flow !== "stream" && canStream(raft, peer)) {',
        put: 'if (peer.flow === "probe" && canStream(raft, peer)) {',
      },
    ],
    expect: STUCK,
    seedsMax: 100,
  },
  {
    name: "snapshot-never-resumed",
    title: "A lost snapshot chunk is never sent again",
    cites: ["E2", "G3"],
    changes: [
      {
        file: "raft/leading.js",
        find: `outgoing.sentAt = Number.POSITIVE_INFINITY;
        peer.silent = true;`,
        put: "outgoing.sentAt = Number.MAX_VALUE;",
      },
      {
        file: "raft/leading.js",
        find: `if (peer.outgoing !== undefined)
        peer.outgoing.sentAt = Number.POSITIVE_INFINITY;
    else`,
        put: "if (peer.outgoing === undefined)",
      },
    ],
    expect: STUCK,
    seedsMax: 200,
  },
  {
    name: "snapshots-never-due",
    title: "No node of a new cluster takes snapshots, because each waits for its turn",
    cites: ["E10"],
    changes: [
      {
        file: LOCAL,
        find: "const listed = voters.length > 0 ? voters : members.voters;",
        put: "const listed = voters;",
      },
    ],
    expect: STUCK,
    seedsMax: 200,
  },
  {
    name: "own-snapshots-outlive-install",
    title: "A node keeps its own snapshots although its log follows the leader's",
    cites: ["space-1"],
    changes: [
      { file: SNAPSHOTS, find: "const logStart = this.logStart();", put: "const logStart = 0;" },
    ],
    expect: STUCK,
    seedsMax: 1000,
  },
  {
    name: "removed-only-at-snapshots",
    title: "Old snapshots are removed only when a new one is saved",
    cites: ["space-1"],
    changes: [{ file: HOUSEKEEPER, find: "store.snapshots.hasUnneeded ||", put: "" }],
    expect: STUCK,
    seedsMax: 1000,
  },
  {
    name: "abandoned-transfer-kept",
    title: "The part of a transfer that has broken off stays on disk",
    cites: ["space-1"],
    changes: [{ file: HOUSEKEEPER, find: "chunks.dropAbandoned();", put: "" }],
    expect: STUCK,
    seedsMax: 1000,
    coveredBy: {
      file: "packages/replica/test/disk-space.test.ts",
      name: "space-1 both sides remove the files of a transfer that has broken off",
    },
  },
  {
    name: "trim-beyond-snapshot",
    title: "On a full disk, the log drops segments that no snapshot covers",
    cites: ["space-2"],
    changes: [
      {
        file: "replica/store/wal/wal.js",
        find: "let limit = this.#coveredTo();",
        put: "let limit = Infinity;",
      },
    ],
    expect: [...WRONG, ...STUCK, ...STORE],
    seedsMax: 1000,
  },
];
