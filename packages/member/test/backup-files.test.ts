/** The conditions under which a backup is removed, or the list of backups replaced (recovery-7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { membersOf } from "@holdfast/raft";
import { openSnapshots, readImage } from "@holdfast/replica";
import { SimDisk } from "@holdfast/virtual";
import { BackupFiles } from "../src/backups/backup-files.ts";
import { Catalog } from "../src/backups/catalog.ts";

const CLUSTER = 7;
const FIRST = { clusterId: CLUSTER, index: 1, payload: 1 };
const CONTENT = { summary: "", compactedRevision: 0, history: 0 };

const emptyDisk = (): SimDisk => new SimDisk({ random: () => 0.5 });
const durable = (disk: SimDisk): SimDisk => disk.copy().crash({ keep: "none" });

async function* chunksOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

async function imageOf(
  { clusterId, index, payload } = FIRST,
  format?: number,
): Promise<Uint8Array> {
  const disk = emptyDisk();
  const snapshots = await openSnapshots(disk, { identity: { clusterId, format }, chunkBytes: 100 });
  const meta = { index, term: 1, time: 0, members: membersOf([1]) };
  await snapshots.save(meta, chunksOf(Uint8Array.of(payload)));
  return disk.bytesOf(disk.names()[0] ?? "");
}

/** A member that keeps `keep` backups, and has written `a` and `b` without removing any. */
async function twoBackups(keep = 1) {
  const [target, data, stop] = [emptyDisk(), emptyDisk(), new AbortController()];
  const catalog = new Catalog(data);
  const files = new BackupFiles(target, catalog, keep, stop.signal);
  const add = async (name: string, image = FIRST, format?: number): Promise<void> => {
    const bytes = await imageOf(image, format);
    const { clusterId, index } = image;
    const { payloadCrc } = readImage(name, bytes, undefined);
    const listed = { name, clusterId, index, payloadCrc, content: CONTENT, date: 0, isDone: false };
    await files.find(clusterId);
    await files.add(listed, bytes.length, chunksOf(bytes));
  };
  await add("a");
  await add("b");
  return { target, data, stop, catalog, files, add };
}

test("a removal is on disk before the list forgets the backup", async () => {
  const { target, files } = await twoBackups();
  assert.deepEqual(durable(target).names(), ["a", "b"]);
  await files.prune();
  assert.deepEqual(durable(target).names(), ["b"]);
});

test("a backup replaces one with the same data, but not the last one of the earlier format", async () => {
  const { target, files, add } = await twoBackups(24);
  await files.prune();
  for (const name of ["c", "d"]) {
    await add(name, FIRST, 7);
    await files.prune();
    assert.deepEqual(target.names(), ["b", name]);
  }
});

test("the name of the newest backup is synced before it counts as a reason to remove others", async () => {
  const { target, files } = await twoBackups();
  await files.find(CLUSTER);
  target.faults.failNext("sync-directory", "io", 1);
  await assert.rejects(files.makeSpace(), { code: "io" });
  assert.deepEqual(target.names(), ["a", "b"]);
});

test("a file with the name of an old backup stays if its header is another", async () => {
  for (const other of [{ clusterId: 8 }, { index: 2 }, { payload: 2 }]) {
    const { target, files } = await twoBackups();
    (await target.create("a")).write(0, await imageOf({ ...FIRST, ...other }));
    await files.prune();
    assert.deepEqual(target.names(), ["a", "b"], JSON.stringify(other));
  }
});

test("the backups of a cluster that the directory belonged to earlier stay", async () => {
  const { target, files, add } = await twoBackups();
  await add("c", { ...FIRST, clusterId: 8 });
  await files.prune();
  assert.deepEqual(target.names(), ["a", "b", "c"]);
});

test("an unfinished file can't come back after the list has forgotten it", async () => {
  const { target, files, add } = await twoBackups();
  target.faults.failNext("rename", "io", 1);
  target.faults.failNext("remove", "io", 1);
  await assert.rejects(add("c"));
  await target.syncDirectory();
  assert.ok(target.has("c.tmp"));

  await files.find(CLUSTER);

  assert.deepEqual(durable(target).names(), ["a", "b"]);
});

test("the list is on disk before its files exist, and isn't replaced after the member has closed", async () => {
  const { data, stop, catalog, files } = await twoBackups();
  const afterCrash = new Catalog(durable(data));
  assert.equal(await afterCrash.load(), true);
  assert.deepEqual(afterCrash.all, catalog.all);

  stop.abort();
  await assert.rejects(files.prune(), /closing/);
  assert.deepEqual(data.bytesOf("backups.dat"), durable(data).bytesOf("backups.dat"));
  assert.equal(catalog.all.length, 2);
});

test("a list with a flipped bit names no file to remove", async () => {
  const { data } = await twoBackups();
  data.flipBit("backups.dat", data.bytesOf("backups.dat").lastIndexOf("b".charCodeAt(0)), 0);
  const catalog = new Catalog(data);
  assert.deepEqual([await catalog.load(), catalog.all], [false, []]);
});
