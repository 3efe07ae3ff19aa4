/** A log that is damaged where a snapshot covers it, and where none does (fault:bit-rot). */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Write } from "@holdfast/raft";
import {
  examineStore,
  type PlacedRecord,
  readableState,
  readSegmentHeader,
  recordAt,
} from "@holdfast/replica";
import { IDENTITY, write } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { salvageLog } from "../src/store/wal/salvage.ts";
import { inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { contents, crashingCopy, makeDisk } from "./crashes.ts";
import { open } from "./wal-scenes.ts";
import { entries, entry, model, summary } from "./writes.ts";

const ONE_SEGMENT = { segmentBytes: 1 << 20, preallocate: false };
const FIRST = "wal-0000000000000001.log";
const SNAPSHOT = { index: 6, term: 2 };

/** Each write, and whether a flipped bit in it is passed if all are in the newest segment. */
const WRITES: readonly (readonly [Write, boolean])[] = [
  [write({ hardState: { term: 1, vote: 1 }, entries: entries(1, 2, 1) }), true],
  [write({ entries: entries(3, 4, 1) }), true],
  [write({ hardState: { term: 2, vote: 0 }, truncateFrom: 4, entries: [entry(4, 2)] }), false],
  [write({ hardState: { term: 2, vote: 3 } }), false],
  [write({ entries: [entry(5, 2)], compactTo: 1, compactTerm: 1 }), true],
  [write({ entries: entries(6, 7, 2) }), false],
  [write({ entries: entries(8, 9, 2) }), false],
  [write({ truncateFrom: 9 }), false],
];
const HISTORY = WRITES.map(([one]) => one);
const SALVAGED = model([...HISTORY, write({ compactTo: 6, compactTerm: 2 })]);

/** A closed log. Each group of writes is followed by a new segment. */
async function logOf(...groups: readonly (readonly Write[])[]): Promise<SimDisk> {
  const disk = makeDisk();
  for (const group of groups) {
    const { wal } = await open(disk, ONE_SEGMENT);
    for (const one of group) await wal.append(one);
    await wal.close();
  }
  return disk;
}

/** Where the records of a segment begin and end, from its head to its mark. */
function recordsIn(disk: SimDisk, name: string) {
  const bytes = disk.bytesOf(name);
  const { end, crc } = readSegmentHeader(name, bytes, undefined);
  const records: PlacedRecord[] = [];
  for (let at = recordAt(bytes, end, crc); at !== undefined; at = recordAt(bytes, at.end, crc)) {
    records.push(at);
  }
  return records;
}

/** The log after a salvage; undefined if that is refused, which must change nothing. */
async function salvaged(disk: SimDisk, snapshot = SNAPSHOT): Promise<string | undefined> {
  const before = await contents(disk);
  if (await salvageLog(disk, IDENTITY, snapshot)) {
    return summary((await open(disk, ONE_SEGMENT)).recovered);
  }
  assert.deepEqual(await contents(disk), before);
  return undefined;
}

test("a flipped bit in the newest segment is passed only in a record that nothing depends on", async () => {
  const base = await logOf(HISTORY);
  const records = recordsIn(base, FIRST).slice(1, -1);
  for (let offset = 0; offset < (records.at(-1)?.end ?? 0); offset++) {
    const disk = base.copy();
    disk.flipBit(FIRST, offset, offset % 8);
    const damaged = disk.bytesOf(FIRST);
    const nth = records.findIndex(({ start, end }) => start <= offset && offset < end);
    const isPassed = WRITES[nth]?.[1] === true;

    assert.equal(await salvaged(disk), isPassed ? SALVAGED : undefined, `offset ${offset}`);
    if (isPassed) assert.deepEqual(disk.bytesOf(`${FIRST}.damaged`), damaged);
  }
});

test("two flipped bits are passed in two covered records, but not in one", async () => {
  const base = await logOf(HISTORY);
  const [, one = 0, other = 0] = recordsIn(base, FIRST).map(({ end }) => end - 6);
  for (const [second, expected] of [
    [other, SALVAGED],
    [one - 1, undefined],
  ] as const) {
    const disk = base.copy();
    for (const offset of [one, second]) disk.flipBit(FIRST, offset, 3);
    assert.equal(await salvaged(disk), expected);
  }
});

test("a finished segment may be destroyed or lost if the later ones have all entries after the snapshot", async () => {
  const damages = [
    async (disk: SimDisk) => (await disk.open(FIRST)).write(0, new Uint8Array(512)),
    async (disk: SimDisk) => (await disk.open(FIRST)).truncate(40),
    (disk: SimDisk) => disk.remove(FIRST),
    // In its version.
    (disk: SimDisk) => disk.flipBit(FIRST, 4, 2),
  ];
  for (const count of [5, 6]) {
    const base = await logOf(HISTORY.slice(0, count), HISTORY.slice(count));
    for (const damage of damages) {
      const disk = base.copy();
      await damage(disk);
      assert.equal(await salvaged(disk), count === 5 ? SALVAGED : undefined);
    }
  }
});

test("§5.3 entries that may not continue the snapshot are not salvaged", async () => {
  const old = [write({ hardState: { term: 3, vote: 0 }, entries: entries(1, 6, 1) })];
  const base = await logOf(old, [write({ entries: [entry(7, 1)] })]);
  const flipped = base.copy();
  flipped.flipBit(FIRST, 50, 0);
  const lost = base.copy();
  await lost.remove(FIRST);

  for (const disk of [flipped, lost]) {
    assert.equal(await salvaged(disk, { index: 6, term: 2 }), undefined);
    assert.notEqual(await salvaged(disk, { index: 6, term: 1 }), undefined);
  }
});

test("a log whose term is below that of the snapshot is not salvaged, as it may lack a vote", async () => {
  const disk = await logOf(HISTORY.slice(0, 1), HISTORY.slice(1, 2));
  disk.flipBit(FIRST, 50, 0);
  assert.equal(await salvaged(disk, { index: 6, term: 2 }), undefined);
  assert.notEqual(await salvaged(disk, { index: 6, term: 1 }), undefined);
});

test("the copy of a damaged segment is durable before the new log gets its name", async () => {
  const disk = await logOf(HISTORY.slice(0, 5), HISTORY.slice(5));
  disk.flipBit(FIRST, 50, 0);
  let isKept = false;
  disk.beforeOperation = (_count, operation) => {
    if (operation === "rename")
      isKept = disk.copy().crash({ keep: "none" }).has(`${FIRST}.damaged`);
    return undefined;
  };
  await salvageLog(disk, IDENTITY, SNAPSHOT);
  assert.ok(isKept);
});

test("a crash at any operation of a salvage loses neither the log nor the damaged file", async () => {
  const flipped = await logOf(HISTORY);
  flipped.flipBit(FIRST, (recordsIn(flipped, FIRST)[2]?.end ?? 0) - 6, 1);
  const destroyed = await logOf(HISTORY.slice(0, 5), HISTORY.slice(5));
  const file = await destroyed.open(FIRST);
  file.write(0, new Uint8Array(512));
  await file.sync();
  for (const base of [flipped, destroyed]) await crashEverywhere(base);
});

async function crashEverywhere(base: SimDisk): Promise<void> {
  const start = async (disk: SimDisk) => {
    const opened = await open(disk, ONE_SEGMENT).catch(() => undefined);
    return opened === undefined ? salvaged(disk) : summary(opened.recovered);
  };
  let crashAt = 0;
  for (let isOver = false; !isOver; ) {
    crashAt++;
    const disk = crashingCopy(base, crashAt);
    isOver = (await start(disk).catch(() => undefined)) !== undefined && disk.isAlive;
    for (const keep of ["none", "some", "all"] as const) {
      const left = disk.crash({ keep });
      assert.equal(await start(left), SALVAGED, `crash at ${crashAt}, ${keep}`);
      assert.deepEqual(left.bytesOf(`${FIRST}.damaged`), base.bytesOf(FIRST));
    }
  }
  assert.ok(crashAt > 30, `${crashAt} operations`);
}

test("a node with a flipped bit in an entry that its snapshot covers loses nothing, also alone", async () => {
  for (const size of [1, 3]) {
    await inCluster({ size, replica: { snapshotsKept: 2 } }, async (cluster) => {
      await cluster.startAll();
      await proposeMany(cluster, 5, "covered");
      await cluster.agreed();
      await cluster.replica(1).snapshot();
      await proposeMany(cluster, 3, "later");
      const lines = [...(await cluster.agreed())];
      const disk = await cluster.stop(1);
      disk.flipBit(FIRST, Buffer.from(disk.bytesOf(FIRST)).indexOf("covered 3"), 0);
      const examined = await examineStore(async () => disk.copy());

      const status = (await cluster.start(1)).status();

      assert.equal(readableState(examined).last.index, status.lastIndex);
      assert.equal(status.lostData, undefined);
      assert.match(
        status.damagedFile ?? "",
        /^Write-ahead log damaged at wal-0+1\.log:\d+: [^:]+$/,
      );
      assert.deepEqual(cluster.member(1).machine.lines, lines);
      await proposeMany(cluster, 1, "after");
      assert.deepEqual(await cluster.agreed(), [...lines, "after 1"]);
    });
  }
});
