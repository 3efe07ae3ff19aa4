/** The conditions under which the log removes, shortens or reuses a segment. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { write } from "@holdfast/testkit";
import { MARK } from "../src/store/wal/record.ts";
import { SegmentList } from "../src/store/wal/segments.ts";
import { SPARE_NAME, Spare } from "../src/store/wal/spare.ts";
import { crashingCopy, makeDisk } from "./crashes.ts";
import { open, recover } from "./wal-scenes.ts";
import { entries, model } from "./writes.ts";

const SEGMENT_BYTES = 200;
const OLD = ["wal-0000000000000001.log", "wal-0000000000000002.log"] as const;

/** A log of 30 entries in many segments. */
async function longLog() {
  const disk = makeDisk();
  const pauseWhenFull = () => new Promise<void>((resolve) => setImmediate(resolve));
  const setting = { segmentBytes: SEGMENT_BYTES, preallocate: false, pauseWhenFull };
  const { wal } = await open(disk, setting);
  for (const one of entries(1, 30, 1)) await wal.append(write({ entries: [one] }));
  return { disk, wal, pauseWhenFull };
}

async function oldSegments() {
  const disk = makeDisk();
  for (const name of OLD) (await disk.create(name)).write(0, new Uint8Array(SEGMENT_BYTES));
  await disk.syncDirectory();
  const durable = () => disk.copy().crash({ keep: "none" }).names();
  return { disk, durable, spare: new Spare(disk, SEGMENT_BYTES) };
}

test("no newer segment is removed after the removal of an older one has failed", async () => {
  const { disk, wal } = await longLog();
  const names = disk.names();
  disk.faults.failNext("remove", "io", 1);
  await wal.append(write({ compactTo: 30, compactTerm: 1 }));
  await wal.close().catch(() => {});
  assert.deepEqual(disk.names().slice(0, names.length), names);
});

test("space-2 the log isn't cut beyond a truncation that waits after another write", async () => {
  const { disk, wal, pauseWhenFull } = await longLog();
  const full = disk.faults.fill(disk.usedBytes());
  const first = wal.append(write({ entries: entries(31, 31, 1) }));
  await pauseWhenFull();
  const second = wal.append(write({ truncateFrom: 12, entries: entries(12, 12, 2) }));
  wal.economize(() => 25);
  full.lift();
  await Promise.all([first, second]);
  assert.ok(wal.start.index > 0 && wal.start.index < 12, `${wal.start.index}`);
});

test("space-2 the log isn't cut at the end of a truncated segment, whose last term is unknown", () => {
  const segments = new SegmentList();
  for (const sequence of [1, 2]) {
    segments.push(`${sequence}`, sequence);
    segments.apply({ ...MARK, entries: entries(5 * sequence - 4, 5 * sequence, sequence) });
  }
  segments.apply({ ...MARK, truncateFrom: 8 });
  assert.deepEqual(segments.endBefore(10), { index: 5, term: 1 });
});

test("the name of an old segment is durably gone before its file is used again", async () => {
  const { spare, durable } = await oldSegments();
  for (const name of OLD) {
    assert.equal(await spare.recycle(name), true);
    assert.equal(durable().includes(name), false, name);
  }
});

test("the same holds for a spare that a killed process has left", async () => {
  const { disk, spare, durable } = await oldSegments();
  await disk.rename(OLD[0], SPARE_NAME);
  await spare.adopt();
  assert.deepEqual(durable(), [OLD[1], SPARE_NAME]);
});

test("space-2 a spare isn't removed while it becomes a segment", async () => {
  const { disk, spare } = await oldSegments();
  await spare.recycle(OLD[0]);
  assert.notEqual(spare.take(), undefined);
  await spare.removeAll();
  assert.ok(disk.has(SPARE_NAME));
});

const PREALLOCATED = { segmentBytes: 1000, preallocate: true };

test("a start on a full disk frees the ends that earlier starts have left unused", async () => {
  let disk = makeDisk();
  const writes = entries(1, 4, 1).map((one) => write({ entries: [one] }));
  for (const one of writes) {
    await (await open(disk, PREALLOCATED)).wal.append(one);
    // A start doesn't sync the segment that it has cut, so a power loss brings the end back.
    disk = disk.crash({ keep: "none" });
  }
  disk.faults.fill(disk.usedBytes());
  await recover(disk, PREALLOCATED, [model(writes)], "full");
});

test("a start needs no space for a whole segment", async () => {
  const disk = makeDisk();
  const first = write({ entries: entries(1, 1, 1) });
  await (await open(disk, PREALLOCATED)).wal.append(first);
  const restarted = disk.crash({ keep: "all" });
  restarted.faults.fill(restarted.usedBytes() + 400);
  await recover(restarted, PREALLOCATED, [model([first])], "nearly full");
});

test("a start frees the unused ends only in segments that have a durable successor", async () => {
  const disk = makeDisk();
  const written = write({ entries: entries(1, 2, 1) });
  const { wal } = await open(disk, PREALLOCATED);
  await wal.append(written);
  await wal.close();
  for (let crashAt = 1, hasOpened = false; !hasOpened; crashAt++) {
    const killed = crashingCopy(disk.copy(), crashAt);
    hasOpened = await open(killed, PREALLOCATED).then(Boolean, () => false);
    const full = killed.kill();
    full.faults.failNext("write", "no-space", Number.POSITIVE_INFINITY);
    await assert.rejects(open(full, PREALLOCATED));
    full.faults.heal();
    // The worst power loss keeps every truncation, and no name that wasn't synced.
    const segments = full.names().filter((name) => name.endsWith(".log"));
    for (const name of segments) await (await full.open(name)).sync();
    await recover(full.crash({ keep: "none" }), PREALLOCATED, [model([written])], `${crashAt}`);
  }
});
