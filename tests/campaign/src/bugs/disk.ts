/** Planted bugs in the write-ahead log and the order of disk writes (catalogue section H). */

import type { PlantedBug } from "./bug.ts";
import { STORE, STUCK, WRONG } from "./checks.ts";

const WAL = "replica/store/wal/wal.js";
const RECOVERY = "replica/store/wal/recovery.js";
const REPLAY = "replica/store/wal/replay.js";
const WRITER = "replica/store/wal/segment-writer.js";
const SYNC = "await tail.file.sync();";

export const DISK_BUGS: readonly PlantedBug[] = [
  {
    name: "promises-leave-with-write",
    title: "Messages that must wait for a write are sent when the write starts",
    cites: ["thesis §3.8"],
    changes: [
      {
        file: "replica/driver/driver.js",
        find: "disk.push(write);",
        put: `disk.push(write);
            for (const message of write.thenSend)
                this.send(message);`,
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 50,
  },
  {
    name: "group-commit-wakes-all",
    title: "A sync also acknowledges writes that were queued after it started",
    cites: ["H6", "thesis §3.8"],
    changes: [
      {
        file: WAL,
        find: "for (const waiting of batch.waiting) {",
        put: "for (const waiting of [...batch.waiting, ...this.#queue]) {",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 100,
  },
  {
    name: "sync-before-write",
    title: "The log is synced before the batch is written",
    cites: ["H6"],
    changes: [
      {
        file: WAL,
        find: `tail.write(records);
            this.#isMarked = false;
            await tail.file.sync();`,
        put: `await tail.file.sync();
            this.#isMarked = false;
            tail.write(records);`,
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 50,
  },
  {
    name: "failed-sync-retried",
    title: "A failed sync is repeated, and then trusted",
    cites: ["H7"],
    changes: [
      { file: WAL, find: SYNC, put: "await tail.file.sync().catch(() => tail.file.sync());" },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 500,
  },
  {
    name: "full-disk-batch-kept",
    title: "After a full disk, the old segment still counts the batch that is written again",
    cites: ["H7", "fault:disk-full"],
    changes: [{ file: WAL, find: "tail.end = end;", put: "" }],
    expect: [...WRONG, ...STORE],
    seedsMax: 500,
  },
  {
    name: "full-disk-acknowledged",
    title: "A batch that doesn't fit on the disk is acknowledged",
    cites: ["H12", "fault:disk-full"],
    changes: [
      {
        file: WAL,
        find: "return await this.#roll(records);",
        put: "",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 500,
  },
  {
    name: "failed-write-acknowledged",
    title: "A failed write counts as durable",
    cites: ["A2", "H11"],
    changes: [
      {
        file: "replica/store/disk-queue.js",
        find: 'this.#fail("writing the log", error);',
        put: "this.#events.durable(write);",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 500,
  },
  {
    name: "hard-state-after-entries",
    title: "Term and vote are written after the entries of that term, in the next batch",
    cites: ["A9"],
    changes: [
      {
        file: WAL,
        find: "this.#queue.push({ record, resolve, reject });",
        put: `const { hardState } = record;
            if (hardState === undefined || record.entries.length === 0)
                this.#queue.push({ record, resolve, reject });
            else {
                const later = { ...MARK, hardState };
                const ignore = () => { };
                this.#queue.push({
                    record: { ...record, hardState: undefined },
                    resolve: () => {
                        this.#queue.unshift({ record: later, resolve: ignore, reject: ignore });
                        resolve();
                    },
                    reject,
                });
            }`,
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "segment-name-not-synced",
    title: "A new segment is used before its directory entry is on disk",
    cites: ["H2"],
    changes: [{ file: WRITER, find: "await syncNames(this.#disk);", put: "" }],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "segment-not-synced",
    title: "A new segment gets its final name before its first records are on disk",
    cites: ["H4", "H10"],
    changes: [{ file: WRITER, find: "await file.sync();", put: "" }],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "segment-left",
    title: "A segment isn't removed if it ends exactly at the snapshot",
    cites: ["G2", "§7"],
    changes: [
      {
        file: "replica/store/wal/segments.js",
        find: "if (oldest.lastIndex > startIndex)",
        put: "if (oldest.lastIndex >= startIndex)",
      },
    ],
    expect: STUCK,
    seedsMax: 200,
  },
  {
    name: "segment-removed-early",
    title: "A segment is removed although it contains the first entry after the snapshot",
    cites: ["H4", "H10"],
    changes: [
      {
        file: "replica/store/wal/segments.js",
        find: "if (oldest.lastIndex > startIndex)",
        put: "if (oldest.lastIndex > startIndex + 1)",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 500,
  },
  {
    name: "segment-order-by-text",
    title: "Segments are sorted as text, so the tenth comes before the ninth",
    cites: ["H10"],
    changes: [{ file: RECOVERY, find: ".sort((a, b) => a - b)", put: ".sort()" }],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "recycled-name-not-synced",
    title: "A recycled segment is overwritten while a crash can still restore its old name",
    cites: ["H4", "fault:removal-undone"],
    changes: [
      {
        file: "replica/store/wal/spare.js",
        find: `await syncNames(this.#disk);
        this.#offer(true);`,
        put: "this.#offer(true);",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 3000,
  },
  {
    name: "record-checksum-ignored",
    title: "The checksum of a log record isn't verified",
    cites: ["H1", "H9"],
    changes: [
      {
        file: "replica/store/wal/frame.js",
        find: "return crc === frame.crc ? frame : undefined;",
        put: "return frame;",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 500,
  },
  {
    name: "record-without-place",
    title: "A log record is accepted at any position in its segment",
    cites: ["H9"],
    changes: [
      {
        file: "replica/store/wal/frame.js",
        find: "writer.u16(checkOf(length, back, chain.offset, chain.key));",
        put: "writer.u16(checkOf(length, back, 0, chain.key));",
      },
      {
        file: "replica/store/wal/frame.js",
        find: "writer.crc32(from, chain.key ^ chain.offset);",
        put: "writer.crc32(from, chain.key);",
      },
      {
        file: "replica/store/wal/frame.js",
        find: "check !== checkOf(length, back, start, key)",
        put: "check !== checkOf(length, back, 0, key)",
      },
      {
        file: "replica/store/wal/frame.js",
        find: "countMask(second)), start, key)",
        put: "countMask(second)), 0, key)",
      },
      {
        file: "replica/store/wal/frame.js",
        find: "crc32Of(view ?? viewOf(bytes), key ^ start, start, frame.bodyEnd)",
        put: "crc32Of(view ?? viewOf(bytes), key, start, frame.bodyEnd)",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 4000,
  },
  {
    name: "torn-tail-is-damage",
    title: "A write that was cut off by a crash counts as damage",
    cites: ["H1"],
    changes: [
      {
        file: RECOVERY,
        find: "if (await this.#hasLaterBatch()) {",
        put: "if (this.#tornBytes() > 0) {",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 500,
  },
  {
    name: "damage-cut-as-torn",
    title: "Damage in the middle of the log is cut off like a torn tail",
    cites: ["H9", "fault:bit-rot"],
    changes: [
      {
        file: RECOVERY,
        find: "if (await this.#hasLaterBatch()) {",
        put: "if (false) {",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 1000,
    // Seeds rarely find this bug. A start also refuses a log that lacks an entry that was on disk.
    coveredBy: {
      file: "packages/replica/test/wal-damage.test.ts",
      name: "H9 after a clean close, all damage to acknowledged data is reported",
    },
  },
  {
    name: "identity-unchecked",
    title: "A directory is opened even if it belongs to another node",
    cites: ["C17", "fault:directory-swapped"],
    changes: [
      {
        file: "replica/store/identity.js",
        find: "if (content.number !== number) {",
        put: "if (false) {",
      },
      {
        file: "replica/store/wal/segment-header.js",
        find: "checkIdentity(name, identity, found);",
        put: ";",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 1000,
  },
  {
    name: "last-batch-not-rewritten",
    title: "Recovery doesn't write the last batch to the new segment",
    cites: ["H13", "A12"],
    changes: [
      {
        file: "replica/store/wal/open-wal.js",
        find: "{ head, records: back.carried, ...back.next }",
        put: "{ head, records: [], ...back.next }",
      },
    ],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 100,
  },
  {
    name: "truncation-not-replayed",
    title: "Recovery doesn't repeat truncations",
    cites: ["H4", "H10"],
    changes: [{ file: REPLAY, find: "kept = upTo(kept, record.truncateFrom - 1);", put: ";" }],
    expect: [...WRONG, ...STORE, ...STUCK],
    seedsMax: 200,
  },
];
